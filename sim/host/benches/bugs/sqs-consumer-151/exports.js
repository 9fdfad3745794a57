// Makes exports in the background. Each request puts a message into a queue, and each message starts a batch of all waiting exports.
const { createServer } = require("node:http");
const { setTimeout: sleep } = require("node:timers/promises");
const { URL } = require("node:url");
const SQS = require("aws-sdk/clients/sqs");
const library = require("sqs-consumer");

const Consumer = library.Consumer ?? library; // Version 5 has changed the export.
const queueUrl = process.env.QUEUE_URL;
const sqs = new SQS({ region: "eu-west-1", endpoint: new URL(queueUrl).origin });
const waiting = new Set();
const made = new Map();

const consumer = Consumer.create({
  queueUrl,
  sqs,
  handleMessage: async () => {
    await sleep(1000); // This stands for the work.
    for (const id of waiting) made.set(id, (made.get(id) ?? 0) + 1);
    waiting.clear();
  },
});
consumer.on("error", (error) => console.error("the queue failed:", error.message));
consumer.on("processing_error", (error) => console.error("a batch failed:", error.message));
consumer.start();

createServer(async (request, response) => {
  const id = request.url.split("/").pop();
  if (request.method === "GET") return response.end(String(made.get(id) ?? 0));
  waiting.add(id);
  try {
    const MessageAttributes = { export: { DataType: "String", StringValue: id } };
    await sqs.sendMessage({ QueueUrl: queueUrl, MessageBody: "export", MessageAttributes }).promise();
    response.writeHead(202).end();
  } catch (error) {
    console.error("the export was not queued:", error.message);
    response.writeHead(502).end();
  }
}).listen(process.env.PORT ?? 8000, process.env.BIND ?? "0.0.0.0");
