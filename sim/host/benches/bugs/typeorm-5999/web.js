// Records each visit in PostgreSQL, through a repository of TypeORM.
const http = require("node:http");
const { createConnection, EntitySchema } = require("typeorm");
const { setTimeout: sleep } = require("node:timers/promises");

const Visit = new EntitySchema({
  name: "visits",
  columns: { id: { type: "int", primary: true, generated: true }, at: { type: "timestamptz" } },
});

async function connect() {
  for (;;) {
    try {
      return await createConnection({ type: "postgres", url: "postgresql://postgres@db/postgres", entities: [Visit] });
    } catch (error) {
      console.log("cannot connect:", error.message);
      await sleep(1000);
    }
  }
}

async function handle(visits, response) {
  try {
    await visits.save({ at: new Date() });
    response.writeHead(204).end();
  } catch (error) {
    console.log("database error:", error.message);
    response.writeHead(503).end();
  }
}

connect().then((connection) => {
  const visits = connection.getRepository(Visit);
  http.createServer((request, response) => handle(visits, response)).listen(8000);
});
