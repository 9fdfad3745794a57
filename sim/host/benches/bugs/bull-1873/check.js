// Submits one more job, and waits for its result.
const { setTimeout: sleep } = require("node:timers/promises");
const Queue = require("bull");

const queue = new Queue("jobs", { redis: { host: "redis", commandTimeout: 2000 } });

async function check() {
  await queue.add({ number: "last" });
  await sleep(5000);
  if (!(await queue.client.sismember("done", "last"))) throw new Error("the new job has not run");
}

check().then(
  () => process.exit(0),
  (error) => {
    console.log(error.message);
    process.exit(75);
  },
);
