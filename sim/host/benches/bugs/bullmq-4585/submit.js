// Submits the job whose number is its argument.
const { Queue } = require("bullmq");

const queue = new Queue("jobs", { connection: { host: "redis", commandTimeout: 2000 } });
queue.add("record", { number: Number(process.argv[2]) }, { attempts: 10 }).then(() => process.exit(0));
