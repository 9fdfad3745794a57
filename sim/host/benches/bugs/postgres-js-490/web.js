// POST records a visit. GET /count and GET /latest answer from memory, and a notification refreshes each of them.
const http = require("node:http");
const postgres = require("postgres");

const sql = postgres("postgresql://postgres@db/postgres", { connect_timeout: 5 });
const views = new Map();

function maintain(path, query) {
  async function refresh() {
    try {
      const [row] = await query();
      views.set(path, String(row.value));
    } catch (error) {
      console.log("refresh failed:", path, error.message);
    }
  }

  // The last argument runs after each reconnection, as notifications may have been missed.
  return sql.listen("visits", refresh, refresh);
}

async function handle(request, response) {
  if (request.method === "GET") {
    response.writeHead(views.has(request.url) ? 200 : 404).end(views.get(request.url));
    return;
  }

  try {
    await sql`with visit as (insert into visits default values returning id) select pg_notify('visits', id::text) from visit`;
    response.writeHead(204).end();
  } catch (error) {
    console.log("database error:", error.message);
    response.writeHead(503).end();
  }
}

async function main() {
  await maintain("/count", () => sql`select count(*) as value from visits`);
  await maintain("/latest", () => sql`select coalesce(max(id), 0) as value from visits`);
  http.createServer(handle).listen(8000);
}

main();
