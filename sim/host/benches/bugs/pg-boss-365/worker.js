// Records the number of each job in a table.
const { Pool } = require("pg");
const PgBoss = require("pg-boss");

const db = new Pool({ host: "db" }).on("error", (error) => console.log("pool error:", error.message));
const boss = new PgBoss({ host: "db" }).on("error", (error) => console.log("boss error:", error.message));

function record(job) {
  return db.query("insert into done values ($1) on conflict do nothing", [job.data.number]);
}

boss.start().then(() => boss.work("jobs", { teamSize: 10 }, record));
