// Submits jobs, each of which is tried up to ten times.
const Queue = require("bull");
const produce = require("../apps/produce");

const queue = new Queue("jobs", { redis: { host: "redis", commandTimeout: 2000 } });
queue.on("error", (error) => console.log("queue error:", error.message));

produce((number) => queue.add({ number }, { attempts: 10 }));
