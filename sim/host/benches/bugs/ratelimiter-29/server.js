const { randomUUID } = require("node:crypto");
const { createServer } = require("node:http");
const { json } = require("node:stream/consumers");
const { promisify } = require("node:util");
const Redis = require("ioredis");
const Limiter = require("ratelimiter");

// The limiter uses WATCH, so it does not share its connection with the application.
const [db, limits] = [new Redis(process.env.REDIS_URL), new Redis(process.env.REDIS_URL)];
for (const client of [db, limits]) client.on("error", (error) => console.error(error.message));

async function invite(id, email) {
  const limiter = new Limiter({ id, db: limits, max: 3, duration: 24 * 60 * 60 * 1000 });
  const { total, remaining } = await promisify(limiter.get).call(limiter);
  const headers = { "X-RateLimit-Limit": total, "X-RateLimit-Remaining": Math.max(remaining - 1, 0) };
  if (!remaining) return [429, { error: "too many invitations today" }, headers];
  await db.rpush(`invitations:${id}`, email);
  return [201, { email }, headers];
}

async function answer(request) {
  if (request.url === "/health") return [200, { ok: true }];
  if (request.url === "/teams" && request.method === "POST") {
    const team = { id: randomUUID(), name: (await json(request)).name };
    await db.set(`team:${team.id}`, team.name);
    return [201, team];
  }
  const [, id, invitations] = request.url.match(/^\/teams\/([\w-]+)(\/invitations)?$/) ?? [];
  const name = id && (await db.get(`team:${id}`));
  if (!name) return [404, { error: "not found" }];
  if (!invitations) return [200, { id, name }];
  if (request.method === "POST") return invite(id, (await json(request)).email);
  return [200, { invitations: (await db.lrange(`invitations:${id}`, 0, -1)).map((email) => ({ email })) }];
}

createServer(async (request, response) => {
  const [status, body, headers] = await answer(request).catch((error) => {
    console.error(error);
    return [500, { error: "internal error" }];
  });
  response.writeHead(status, { "Content-Type": "application/json", ...headers }).end(JSON.stringify(body));
}).listen(process.env.PORT ?? 8000, process.env.HOST ?? "0.0.0.0");
