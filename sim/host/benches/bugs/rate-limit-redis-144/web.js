// Allows each address 1,000 requests a minute.
const express = require("express");
const rateLimit = require("express-rate-limit");
const Redis = require("ioredis");
const { default: RedisStore } = require("rate-limit-redis");

const redis = new Redis("redis://redis");
redis.on("error", (error) => console.log("redis error:", error.message));

const store = new RedisStore({ sendCommand: (...command) => redis.call(...command) });

const app = express();
app.use(rateLimit({ store, windowMs: 60_000, max: 1000 }));
app.post("/", (_, response) => response.sendStatus(204));
app.use((error, _, response, next) => {
  if (response.headersSent) return next(error);
  console.log("request failed:", error.message);
  response.sendStatus(503);
});
app.listen(8000);
