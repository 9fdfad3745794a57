// Records each visit in MariaDB, through a connection pool.
const http = require("node:http");
const mysql = require("mysql2/promise");

const pool = mysql.createPool({ uri: "mysql://app@db/app", enableKeepAlive: true, keepAliveInitialDelay: 10000 });

async function handle(request, response) {
  try {
    await pool.query({ sql: "insert into visits values (now())", timeout: 5000 });
    response.writeHead(204).end();
  } catch (error) {
    console.log("database error:", error.code, error.message);
    response.writeHead(503).end();
  }
}

http.createServer(handle).listen(8000);
