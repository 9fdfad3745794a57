create database bank;
create table bank.accounts (id int primary key, balance int not null);
insert into bank.accounts values (0, 100), (1, 100), (2, 100), (3, 100), (4, 100);

create user app;
grant select, update on bank.* to app;
grant reload, replication replica, replica monitor, replication slave admin on *.* to app;
