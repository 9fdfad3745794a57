// Appends jobs to a list.
const Redis = require("ioredis");
const produce = require("../apps/produce");

const redis = new Redis({ host: "redis", commandTimeout: 2000 });
redis.on("error", (error) => console.log("producer error:", error.message));

produce((number) => redis.rpush("jobs", number));
