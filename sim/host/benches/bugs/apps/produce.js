// Submits two jobs a second until the drill is over, and lists those that the queue accepted.
const fs = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");

module.exports = async function produce(submit) {
  for (let number = 1; !fs.existsSync("/run/drill-over"); number++) {
    try {
      await submit(number);
      fs.appendFileSync("accepted.txt", `${number}\n`);
    } catch (error) {
      console.log("not accepted:", number, error.message);
    }
    await sleep(500);
  }
  process.exit(0);
};
