// PUT /NAME registers a device, POST /NAME stores its latest reading, and GET / lists the devices.
const http = require("node:http");
const Datastore = require("nedb");

const devices = new Datastore({ filename: "devices.db" });

function handle(request, response) {
  const _id = request.url.slice(1);

  function answer(error, result) {
    if (error) console.log("database error:", error.message);
    response.writeHead(error ? 503 : result ? 200 : 404).end(Array.isArray(result) ? JSON.stringify(result) : "");
  }

  if (request.method === "PUT") {
    devices.insert({ _id, reading: null }, answer);
  } else if (request.method === "POST") {
    devices.update({ _id }, { $set: { reading: request.headers["x-reading"] } }, {}, answer);
  } else {
    devices.find({}, answer);
  }
}

devices.loadDatabase((error) => {
  if (error) throw error;
  // Each update appends a line, so the file would otherwise grow until the next start.
  devices.persistence.setAutocompactionInterval(60000);
  http.createServer(handle).listen(8000);
});
