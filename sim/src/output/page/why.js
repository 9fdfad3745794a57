// The chance of failure above the lanes, on their time axis. Each jump is a mark that leads to its event.
// Below the lanes: how it came to the failure, what the nodes believed then, and the jumps in words.

const { why } = data.run;
const CURVE = 112;
/** Pixels from the middle of a mark to the middle of the next, at least. */
const JUMPS_APART = 24;
const CURVES = { luck: { name: "steps as written", ink: "--bad" }, steps: { name: "steps varied", ink: "--accent" } };
const jumps = why?.jumps ?? [];
const curve = make("canvas", { role: "img", "aria-label": "The chance of failure over time" });

/** What a jump leads to: a step or a report of a node if there is one, else a message. */
const eventOf = (jump) => jump.events.find(({ kind }) => kind === "step" || kind === "node")
  ?? jump.events.find(({ kind }) => kind === "sent") ?? jump.next ?? { at_us: jump.before.at_us };

/** The same event as the diagram knows it. */
function targetOf({ at_us: at, kind, text }) {
  const found = (type, item) => (item === undefined || item === -1 ? null : { type, item });
  const isSent = (sent, index) => sent === at && text.startsWith(`${lanes[messages.from[index]].name} sends `)
    && text.includes(` to ${lanes[messages.to[index]].name},`);
  if (kind === "sent") return found("message", messages.sent.findIndex(isSent));
  if (kind === "node") return found("mark", marks.find((mark) => mark.at === at && text === `${lanes[mark.lane].name}: ${mark.text}`));
  return kind === "step" ? found("fault", data.spans.find((fault) => fault.from_us === at)) : null;
}

/** Zooms in on a moment, and says what the diagram has there. */
function showMoment(at, length, target) {
  goTo(at, length);
  curveSheet.parentElement.scrollIntoView({ block: "nearest" });
  view.pinned = target ?? null;
  const { left, top } = diagram.getBoundingClientRect();
  tell(view.pinned, left + xOf(at) + 60, top);
}

/** Zooms in on a jump and one of its events, and says what that is. */
function showJump(jump, event = eventOf(jump)) {
  // A restart is no fault in the diagram, but the boot at the same moment is a mark.
  const target = [event, ...jump.events.filter((other) => other.at_us === event.at_us)].map(targetOf).find(Boolean);
  showMoment(event.at_us, Math.max(end / 100, 3 * Math.abs(event.at_us - jump.before.at_us)), target);
}

const jumpButton = (jump, index) =>
  make("button", { class: "jump", style: `background:var(${CURVES[jump.varied].ink})`, title: jump.text, click: () => showJump(jump) }, String.fromCharCode(65 + (index % 26)));
const jumpMarks = jumps.map(jumpButton);
const curveSheet = why ? make("div", { id: "curve" }, curve, jumpMarks) : null;

function drawCurve() {
  if (!why) return;
  const pen = surface(curve, CURVE);
  const yOf = (share) => CURVE - 8 - share * (CURVE - 38);
  pen.fillStyle = colour("--ink");
  pen.fillText("Chance of failure", 12, 14);
  pen.fillStyle = colour("--soft");
  for (const [share, text] of [[0, "0%"], [1, "100%"]]) {
    line(pen, GUTTER, yOf(share), view.width - MARGIN, yOf(share), colour("--line"));
    pen.fillText(text, GUTTER - 8 - textWidth(pen, text), yOf(share));
  }
  why.curves.forEach(({ varied, points }, index) => {
    pen.fillStyle = pen.strokeStyle = colour(CURVES[varied].ink);
    pen.fillText(CURVES[varied].name, 12, 58 + 16 * index);
    pen.save();
    pen.beginPath();
    pen.rect(GUTTER, 0, plotWidth(), CURVE);
    pen.clip();
    pen.beginPath();
    for (const point of points) pen.lineTo(xOf(point.at_us), yOf(point.failed / point.futures));
    pen.lineWidth = varied === "luck" ? 3 : 1.6;
    pen.stroke();
    pen.restore();
  });
  let free = 0;
  jumps.forEach((jump, index) => {
    const mark = jumpMarks[index];
    mark.hidden = jump.after.at_us < view.from || jump.before.at_us > view.until;
    if (mark.hidden) return;
    const x = Math.max(free, GUTTER, xOf(jump.before.at_us));
    mark.style.left = `${x}px`;
    free = x + JUMPS_APART;
  });
}

/** A line across the lanes at each jump. */
function drawJumps(pen, place) {
  for (const { before, varied } of jumps.filter(({ before }) => before.at_us >= view.from && before.at_us <= view.until)) {
    line(pen, xOf(before.at_us), 0, xOf(before.at_us), place.axisTop, colour(CURVES[varied].ink));
  }
}

/** The answer in a few sentences. */
const whySummary = () => (why ? make("section", { class: "why" }, make("h2", {}, "When was it too late?"),
  data.violation ? null : make("p", {}, `At ${moment(why.failed_us)}, ${why.failure}.`),
  why.summary.map((sentence) => make("p", {}, sentence)),
  make("small", {}, "A future is this run up to some moment, with other delays, losses and orders from then on. ",
    "Under “steps varied”, the remaining steps are also left out, moved or shortened. Click a letter to see what made the curve jump. ",
    "The events before the failure are below the lanes.")) : null);

/** Every jump with its events, and what the futures that survived did differently. */
function jumpList() {
  const titled = (title, items) => (items.length ? [make("small", {}, title), make("ul", {}, items)] : []);
  const card = (jump, index) => {
    const event = (one) => make("li", {}, make("button", { click: () => showJump(jump, one) }, moment(one.at_us, 1)), one.text);
    const difference = (one) => make("li", {}, make("span", {}, `${one.survived_percent}% : ${one.failed_percent}%`), one.text);
    return make("section", {}, make("h2", {}, jumpButton(jump, index), jump.text),
      jump.steps.filter((step) => step.lasted).map((step) => make("p", {}, `By then ${step.text} had lasted long enough.`)),
      titled("What happened then", jump.events.map(event)),
      titled("What that led to", jump.next ? [event(jump.next)] : []),
      titled("How often in futures that survived : in those that failed", jump.differences.map(difference)));
  };
  return jumps.length ? make("div", { class: "cards jumps" }, jumps.map(card)) : null;
}

/** A link of the chain as the diagram knows it. What has no mark of its own shows the state of its node. */
function targetOfLink({ at_us: at, kind, node, text }) {
  if (kind === "fault") {
    const fault = data.spans.find((one) => one.from_us === at && one.text === text)
      ?? data.spans.find((one) => one.until_us === at) ?? data.spans.find((one) => one.from_us === at);
    return fault && { type: "fault", item: fault };
  }
  // Nodes that did the same share a link, at the moment of the first.
  const lane = lanes.find(({ name }) => name === node?.split(", ")[0]);
  if (!lane) return null;
  const mark = marks.find((one) => one.at === at && one.lane === lane.index && text.startsWith(one.text));
  return mark ? { type: "mark", item: mark } : { type: "lane", item: { lane, at } };
}

/** The chain, the jumps and the failure in the order of time. */
function chainRows() {
  const row = (at, sign, text, target) => ({ at, sign, text, show: () => showMoment(at, end / 25, target) });
  const links = why.chain.filter(({ kind }) => kind === "fault" || kind === "event").map((link) =>
    row(link.at_us, link.kind === "fault" ? "▲" : "·", link.node ? `${link.node}: ${link.text}` : link.text, targetOfLink(link)));
  const rises = jumps.map((jump, index) => {
    const [before, after] = [jump.before, jump.after].map(({ failed, futures }) => Math.floor((100 * failed) / futures));
    const cause = jump.steps.map(({ text, lasted }) => (lasted ? `${text} has lasted long enough` : text)).join("; ") || eventOf(jump).text;
    const text = make("b", {}, cause ? `${cause}: ` : "", `the chance of failure rises from ${before}% to ${after}%`,
      jump.steps.length ? " (steps varied)" : " (steps as written)");
    return { at: jump.after.at_us, sign: jumpButton(jump, index), text, show: () => showJump(jump) };
  });
  const [missed] = data.expectations.filter((check) => !check.held).sort((one, other) => one.at - other.at);
  // The chain and the beliefs may be those of an expectation that was missed before an invariant broke.
  if (missed?.at < why.failed_us) links.push(row(missed.at, "◇", `does not hold: ${missed.text}`, { type: "check", item: missed }));
  const failure = data.violation ? { type: "violation", item: data.violation } : missed && { type: "check", item: missed };
  return [...[...links, ...rises].sort((one, other) => one.at - other.at), row(why.failed_us, "✗", why.failure, failure)];
}

/** What `explain` says. Jumps alone may not explain a failure: what prepared them moves no curve. */
function story() {
  if (!why) return null;
  // Rounded down, as in the sentences beside it.
  const link = ({ at, sign, text, show }) => make("li", {}, make("button", { click: show }, moment(at - (at % 1000))), make("span", {}, sign), text);
  const belief = ({ subject, nodes: who, text }, index) => make("tr", {},
    make("th", {}, subject === why.beliefs[index - 1]?.subject ? "" : subject), make("td", {}, who.join(", ")), make("td", {}, text));
  return make("div", { class: "cards" },
    make("section", { id: "chain" }, make("h2", {}, "Events before the failure"),
      make("small", {}, "The last steps and events that concern the failure. Click a time to see it in the lanes."), make("ul", {}, chainRows().map(link))),
    why.beliefs.length ? make("section", { id: "beliefs" }, make("h2", {}, `State of the nodes at ${moment(why.believed_us - (why.believed_us % 1000))}`),
      make("table", {}, make("tr", {}, ["about", "node", "state"].map((head) => make("th", {}, head))), why.beliefs.map(belief))) : null);
}
