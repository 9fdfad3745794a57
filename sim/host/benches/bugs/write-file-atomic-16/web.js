// PUT /NAME adds an account, POST / counts a visit, and GET / returns the number of accounts.
const fs = require("node:fs");
const http = require("node:http");
const writeFileAtomic = require("write-file-atomic");

const FILE = "site.json";
const site = fs.existsSync(FILE) ? JSON.parse(fs.readFileSync(FILE, "utf8")) : { accounts: [], visits: 0 };

function handle(request, response) {
  if (request.method === "GET") {
    response.end(String(site.accounts.length));
    return;
  }

  if (request.method === "PUT") {
    site.accounts.push(request.url.slice(1));
  } else {
    site.visits++;
  }

  try {
    writeFileAtomic.sync(FILE, JSON.stringify(site));
    response.writeHead(204).end();
  } catch (error) {
    console.log("cannot save:", error.message);
    response.writeHead(503).end();
  }
}

http.createServer(handle).listen(8000);
