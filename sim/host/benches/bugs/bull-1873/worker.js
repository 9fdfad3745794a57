// Records the number of each job in a set.
const Queue = require("bull");
const Redis = require("ioredis");

const redis = { host: "redis" };
const store = new Redis(redis).on("error", (error) => console.log("store error:", error.message));

const queue = new Queue("jobs", { redis });
queue.on("error", (error) => console.log("worker error:", error.message));
queue.process((job) => store.sadd("done", job.data.number));
