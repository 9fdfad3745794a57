// Records the number of each job in a set. A job stays in the list `active` until it is done, so that no fault loses it.
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

// Without keepalives, a blocking command would not notice that the server is gone.
const redis = new Redis({ host: "redis", keepAlive: 10000 });
redis.on("error", (error) => console.log("worker error:", error.message));
for (const event of ["connect", "ready", "close"]) {
  redis.on(event, () => console.log(`connection event: ${event}`));
}

async function runNextJob() {
  const job = (await redis.lindex("active", 0)) ?? (await redis.blmove("jobs", "active", "LEFT", "RIGHT", 5));
  if (job === null) return;

  await redis.sadd("done", job);
  await redis.lrem("active", 1, job);
}

async function main() {
  for (;;) {
    try {
      await runNextJob();
    } catch (error) {
      console.log("job failed:", error.message);
      await sleep(1000);
    }
  }
}

main();
