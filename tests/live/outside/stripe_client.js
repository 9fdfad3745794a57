// Calls Stripe with the library's defaults. Run it only in a drill: elsewhere it would call the real service.
/* global console, require */
const assert = require("node:assert/strict");
const Stripe = require("stripe");

async function main() {
  const stripe = new Stripe("sk_test_dummy");

  const ids = [];
  for (const amount of [1200, 3400]) {
    const order = `"Zoë" & ${amount}`;
    const charge = await stripe.charges.create({ amount, currency: "eur", metadata: { order } });
    assert.match(charge.id, /^ch_[0-9a-f]+$/);
    assert.deepEqual([charge.amount, charge.currency, charge.metadata.order], [amount, "eur", order]);
    ids.push(charge.id);
    assert.equal(charge.metadata.sequence, String(ids.length), "a charge has taken effect twice");
  }
  assert.notEqual(ids[0], ids[1]);

  const found = await stripe.charges.retrieve(ids[0]);
  assert.deepEqual([found.id, found.status], [ids[0], "succeeded"]);

  const declined = { type: "StripeCardError", statusCode: 402, code: "card_declined", charge: ids[0] };
  await assert.rejects(stripe.refunds.create({ charge: ids[0] }), declined);

  console.log("verified", ...ids);
}

main();
