// Programs on their lanes: the fault where it hit, syncs, lost writes, and the clients' operations below.

/* global BOLD, FONT, GUTTER, TOLD, box, claim, colour, data, end, goTo, hatch, lanes, line, make, many, moment, seen, span */
/* global targets, textWidth, view, words, xOf */
/* exported causeCards, clientsHeight, drawPrograms */

const { programs } = data;
const CLIENT_ROW = 18;
/** How long an operation without an answer is drawn, in microseconds. */
const UNANSWERED = 300e3;
const CLIENT_ROWS_MAX = 8;

/** Each operation in the first row that is free. */
const operations = (() => {
  const free = [];
  return (programs?.operations ?? []).map((operation) => {
    const until = operation.until_us ?? Math.min(end, operation.from_us + UNANSWERED);
    let row = free.findIndex((at) => at <= operation.from_us);
    if (row < 0) row = free.length < CLIENT_ROWS_MAX ? free.length : free.indexOf(Math.min(...free));
    free[row] = until;
    return { ...operation, until, row };
  });
})();
const clientRows = operations.reduce((most, operation) => Math.max(most, operation.row + 1), 0);
/** With room for the labels of two operations that contradict each other. */
const clientsHeight = clientRows ? clientRows * CLIENT_ROW + 40 : 0;

const sentenceOf = (operation) => `${operation.asks} on ${lanes[operation.lane].name}: ${operation.told}`;

/** Writes a label at a place, or to its left where it would leave the diagram. */
function label(pen, text, x, y, ink) {
  pen.font = BOLD;
  words(pen, text, Math.max(GUTTER, Math.min(x, view.width - textWidth(pen, text) - 6)), y, colour(ink));
  pen.font = FONT;
}

function drawOperations(pen, place) {
  const top = (operation) => place.clientTop + operation.row * CLIENT_ROW + 3;
  const named = [];
  for (const operation of operations) {
    const part = seen(operation.from_us, operation.until);
    if (!part) continue;
    const width = part.right - part.left;
    pen.fillStyle = colour(operation.is_served ? lanes[operation.lane].hue : "--faint");
    pen.globalAlpha = operation.is_read || !operation.is_served ? 0.35 : 0.9;
    pen.fillRect(part.left, top(operation), Math.max(1.5, width), CLIENT_ROW - 6);
    pen.globalAlpha = 1;
    if (operation.is_named) named.push([operation, part]);
    else targets.push({ type: "operation", item: operation, box: [part.left, top(operation), width, CLIENT_ROW - 6] });
  }
  named.forEach(([operation, { left, right }], rank) => {
    const y = place.clientTop + clientRows * CLIENT_ROW + 12 + (rank % 2) * 16;
    const bar = [left - 3, top(operation) - 2, right - left + 6, CLIENT_ROW - 2];
    line(pen, left, place.rows[operation.lane].middle, left, y - 6, colour("--bad"), 1, [2, 3]);
    box(pen, ...bar, 3, colour("--bad"));
    label(pen, sentenceOf(operation), left - 3, y, "--bad");
    targets.push({ type: "operation", item: operation, box: bar });
  });
}

function drawDisks(pen, place) {
  for (const sync of programs.syncs) {
    const part = seen(sync.from_us, sync.until_us);
    if (!part) continue;
    const bar = [part.left, place.rows[sync.host].middle + 5, part.right - part.left, 4];
    pen.fillStyle = colour(sync.flaw ? "--warn" : "--good");
    pen.fillRect(...bar);
    targets.push({ type: "sync", item: sync, box: bar });
  }
  const taken = lanes.map(() => []);
  for (const loss of programs.cause.losses) {
    const part = seen(loss.written_us[0], loss.lost_us);
    if (!part) continue;
    const lane = lanes.findIndex(({ name }) => name === loss.node);
    const bar = [part.left, place.rows[lane].middle - 8, Math.max(4, part.right - part.left), 12];
    hatch(pen, ...bar, colour("--bad"), 4);
    const text = `lost: ${loss.path.split("/").at(-1)}`;
    if (claim(taken[lane], part.left, part.left + textWidth(pen, text) + 12)) label(pen, text, part.left, bar[1] + 26, "--bad");
    targets.push({ type: "loss", item: loss, box: bar });
  }
}

/** The verb of each fault on the lanes that it hit. */
function drawHits(pen, place) {
  const taken = lanes.map(() => []);
  for (const fault of data.spans.filter(({ from_us }) => from_us >= view.from && from_us <= view.until)) {
    const x = xOf(fault.from_us);
    const wide = textWidth(pen, fault.verb) + 14;
    for (const lane of fault.lanes.filter((each) => claim(taken[each], x - wide, x))) {
      const y = place.rows[lane].middle - Math.min(17, place.tall / 2 - 2);
      label(pen, `${fault.verb} ▾`, x - wide, y, "--bad");
      targets.push({ type: "fault", item: fault, box: [x - wide, y - 7, wide, 14] });
    }
  }
}

function drawPrograms(pen, place) {
  if (!programs) return;
  drawDisks(pen, place);
  drawHits(pen, place);
  drawOperations(pen, place);
}

const timed = (entries) => make("ul", {}, entries.map(({ at_us, node, text }) =>
  make("li", {}, make("button", { click: () => goTo(at_us) }, moment(at_us)), make("div", {}, make("b", {}, node), ` ${text}`))));

Object.assign(TOLD, {
  operation: (operation) => [operation.from_us, sentenceOf(operation),
    make("p", {}, operation.until_us === null ? "never answered" : `answered after ${span(operation.until_us - operation.from_us)}`)],
  sync: (sync) => [sync.from_us, `${lanes[sync.host].name} syncs ${sync.path}`,
    make("p", {}, sync.flaw ? `The sync ${sync.flaw}.` : `It takes ${span(sync.until_us - sync.from_us)}.`)],
  loss: (loss) => [loss.written_us[0], `${loss.node} loses data of ${loss.path}`, ...loss.story.map(({ at_us, text }) => make("p", {}, `${moment(at_us)}  ${text}`))],
});

function processCard(title, processes) {
  const thread = ({ name, tid, state, stack }, isOpen) =>
    make("details", { open: isOpen }, make("summary", {}, `thread ${tid} (${name}) ${state}`), make("pre", {}, stack.join("\n")));
  const process = ({ node, pid, command, crashed_us, threads }) =>
    [make("small", {}, `${node}, process ${pid}: ${command}`), ...threads.map((each) => thread(each, crashed_us !== null))];
  return processes.length ? make("section", {}, make("h2", {}, title), processes.flatMap(process)) : null;
}

/** What points at the cause, as `explain` tells it. */
function causeCards() {
  if (!programs) return null;
  const { suspects, crashes, waits, messages, unusual, compared_with: comparedWith } = programs.cause;
  return make("div", { class: "cards", id: "cause" },
    processCard("Where it crashed", crashes),
    suspects.map(({ title, events, notes }) => make("section", {}, make("h2", {}, title), timed(events), notes.map((note) => make("small", {}, note)))),
    messages.length ? make("section", {}, make("h2", {}, "Network messages with an id that the failure names"), timed(messages)) : null,
    unusual.length ? make("section", {}, make("h2", {}, `${many(unusual.length, "line")} that a passing run does not print`), timed(unusual),
      make("small", {}, `The drill passes ${comparedWith}.`)) : null,
    processCard("Threads that are waiting (they may be unrelated)", waits));
}
