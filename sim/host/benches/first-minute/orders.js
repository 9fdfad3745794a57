// An order and its items are stored in one transaction. Queries time out after five seconds.
const http = require("node:http");
const { json } = require("node:stream/consumers");
const { Sequelize, DataTypes } = require("sequelize");

const db = new Sequelize("postgres://postgres@db/postgres", {
  logging: false,
  dialectOptions: { query_timeout: 5000 },
  define: { timestamps: false },
});
const Order = db.define("order", { title: DataTypes.TEXT });
const Item = db.define("item", { name: DataTypes.TEXT });
Order.hasMany(Item);

async function handle(request) {
  const [, noun, id] = request.url.split("/");
  if (noun === "health") return "up";
  if (request.method === "GET") return id ? Order.findByPk(id, { include: Item }) : Order.findAll({ include: Item });

  const { title, items } = await json(request);
  return db.transaction(async (transaction) => {
    const order = await Order.create({ title }, { transaction });
    for (const name of items) await Item.create({ name, orderId: order.id }, { transaction });
    return order;
  });
}

async function serve(request, response) {
  try {
    const result = await handle(request);
    response.writeHead(result ? 200 : 404, { "content-type": "application/json" }).end(JSON.stringify(result));
  } catch (error) {
    console.log(request.url, error.message);
    response.writeHead(500).end();
  }
}

http.createServer(serve).listen(8000, "0.0.0.0");
