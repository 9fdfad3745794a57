// Submits jobs, and leaves the queue's maintenance to the worker.
const PgBoss = require("pg-boss");
const produce = require("../apps/produce");

const boss = new PgBoss({ host: "db", noSupervisor: true, noScheduling: true, query_timeout: 2000, connectionTimeoutMillis: 2000 });
boss.on("error", (error) => console.log("boss error:", error.message));

boss.start().then(() => produce((number) => boss.send("jobs", { number }, { retryLimit: 10 })));
