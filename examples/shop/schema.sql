create table orders (
  customer text,
  number int,
  paid bool not null default false,
  primary key (customer, number)
);
