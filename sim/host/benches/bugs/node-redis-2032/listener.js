// Serves the latest price that was published.
const http = require("node:http");
const { createClient } = require("redis");

let latest = "";

const client = createClient({ url: "redis://redis" });
client.on("error", (error) => console.log("redis error:", error.message));
client.connect().then(() => client.subscribe("prices", (price) => (latest = price)));

http.createServer((_, response) => response.end(latest)).listen(8000);
