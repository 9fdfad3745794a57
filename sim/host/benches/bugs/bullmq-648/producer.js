// Submits jobs.
const { Queue } = require("bullmq");
const produce = require("../apps/produce");

const queue = new Queue("jobs", { connection: { host: "redis", commandTimeout: 2000 } });
queue.on("error", (error) => console.log("queue error:", error.message));

produce((number) => queue.add("record", { number }));
