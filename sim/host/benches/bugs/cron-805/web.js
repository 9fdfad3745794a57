// POST records a visit. GET answers with the count that the periodic job has last published.
const http = require("node:http");
const { CronJob } = require("cron");

let visits = 0;
let published = 0;

function publish() {
  published = visits;
  console.log("published:", published);
}

function handle(request, response) {
  if (request.method === "POST") {
    visits++;
    response.writeHead(204).end();
  } else {
    response.end(String(published));
  }
}

CronJob.from({ cronTime: "*/10 * * * * *", onTick: publish, start: true });
http.createServer(handle).listen(8000);
