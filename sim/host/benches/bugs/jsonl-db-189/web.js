// PUT /NAME?stock=N adds an article, POST with the same URL updates its stock, and GET / lists the articles.
const fs = require("node:fs");
const http = require("node:http");
const { setTimeout: sleep } = require("node:timers/promises");
const { URL } = require("node:url");
const { JsonlDB } = require("@alcalzone/jsonl-db");

// A crash can tear the last line. Each update appends a line, so the file is compacted whenever it has doubled.
const articles = new JsonlDB("stock/articles.jsonl", {
  ignoreReadErrors: true,
  autoCompress: { sizeFactor: 2, sizeFactorMinimumSize: 200 },
});

function handle(request, response) {
  const url = new URL(request.url, "http://web");
  const name = url.pathname.slice(1);

  if (request.method === "GET") {
    response.end(JSON.stringify([...articles.keys()]));
  } else if (request.method === "PUT" || articles.has(name)) {
    articles.set(name, { stock: Number(url.searchParams.get("stock")) });
    response.writeHead(204).end();
  } else {
    response.writeHead(404).end();
  }
}

// After a crash, the old lock takes ten seconds to expire.
async function open() {
  for (;;) {
    try {
      return await articles.open();
    } catch (error) {
      if (!error.message.startsWith("Failed to lock")) throw error;
      await sleep(1000);
    }
  }
}

open().then(() => {
  console.log(`loaded ${articles.size} articles from: ${fs.readdirSync("stock").sort().join(" ")}`);
  http.createServer(handle).listen(8000);
});
