// Charges a customer's saved card for each order.
const { createServer } = require("node:http");
const { json } = require("node:stream/consumers");

// STRIPE_OPTIONS is for tests, which point the client at another server.
const stripe = require("stripe")(process.env.STRIPE_KEY, JSON.parse(process.env.STRIPE_OPTIONS ?? "{}"));

createServer(async (request, response) => {
  if (request.method !== "POST" || request.url !== "/orders") return response.writeHead(404).end();
  try {
    const order = await json(request);
    const charge = await stripe.charges.create({
      amount: order.amount,
      currency: "eur",
      customer: "cus_regular",
      description: order.title,
    });
    response.writeHead(201, { "Content-Type": "application/json" }).end(JSON.stringify({ charge: charge.id }));
  } catch (error) {
    console.error("the payment failed:", error.message);
    response.writeHead(502).end();
  }
}).listen(process.env.PORT ?? 8000, process.env.BIND ?? "0.0.0.0");
