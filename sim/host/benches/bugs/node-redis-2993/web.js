// Serves a message from Redis in the requested language.
const http = require("node:http");
const { createClient } = require("redis");

const client = createClient({ url: "redis://redis", disableOfflineQueue: true });
client.on("error", (error) => console.log("redis error:", error.message));

async function handle(request, response) {
  try {
    response.end(await client.get(request.url.slice(1)));
  } catch (error) {
    console.log("lookup failed:", error.message);
    response.writeHead(503).end();
  }
}

client.connect().then(() => http.createServer(handle).listen(8000));
