// Records the number of each job in a set.
const { Worker } = require("bullmq");
const Redis = require("ioredis");

const connection = { host: "redis" };
const store = new Redis(connection).on("error", (error) => console.log("store error:", error.message));

const worker = new Worker("jobs", (job) => store.sadd("done", job.data.number), { connection });
worker.on("error", (error) => console.log("worker error:", error.message));
