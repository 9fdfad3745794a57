// Messages: which are drawn at this distance, which one is pointed at, and what follows from which.

/** What nodes send each other. Only a system with a wire format of its own has frames. */
const TRAFFIC = data.programs ? "packets" : legend.frames.length ? "frames" : "messages";
/** Frames by what they are for; those in front are drawn first when there is not room for all. */
const CLASSES = legend.frames.length ? legend.frames : [{ id: "frames", name: TRAFFIC, kinds: messages.kinds, colour: "--soft", about: "What nodes say to each other" }];
/** What did not arrive as it should have, in a colour of its own. */
const AMISS = { id: "amiss", name: "lost, held, refused", colour: "--bad", about: `The ${TRAFFIC} that did not arrive, came late, or were refused` };

const classOf = messages.kinds.map((kind) => CLASSES.findIndex((group) => group.kinds.includes(kind)));
const isAmiss = (index) => (messages.flags[index] & (LOST | HELD | REFUSED)) !== 0;

/** Messages that touch the stretch which is seen, by their index. */
function messagesIn(from, until) {
  const found = messages.slow.filter((index) => messages.sent[index] < from && messages.ended[index] >= from);
  const last = below(messages.sent, until + 1);
  for (let index = below(messages.sent, from - messages.usual); index < last; index += 1) {
    if (messages.ended[index] >= from || messages.sent[index] >= from) found.push(index);
  }
  return found;
}

/** What the last frame drew, and what it had no room for, by class. */
const drawn = { arrows: [], crowded: [] };

function choose() {
  const groups = [...CLASSES, AMISS].map(() => []);
  for (const index of messagesIn(view.from, view.until)) groups[isAmiss(index) ? CLASSES.length : classOf[messages.kind[index]]].push(index);
  const order = CLASSES.map((_, number) => number);
  order.splice(2, 0, CLASSES.length);
  // Upright lines tell little of time: of those there are few.
  let room = plotWidth() * (messages.latency > perPixel() * 2 ? 0.4 : 0.04);
  drawn.arrows = [];
  drawn.crowded = [];
  for (const number of order) {
    const group = [...CLASSES, AMISS][number];
    if (view.hidden.has(group.id) || groups[number].length === 0) continue;
    if (groups[number].length > room) drawn.crowded.push([group.name, groups[number].length]);
    else {
      room -= groups[number].length;
      drawn.arrows.push(...groups[number]);
    }
  }
}

/** Where an arrow begins and ends. One that vanished ends on the way, as far as it would have come. */
function ends(index, place) {
  const isLost = (messages.flags[index] & LOST) !== 0;
  const y1 = place.rows[messages.from[index]].middle;
  const y2 = place.rows[messages.to[index]].middle;
  const share = isLost ? 0.42 : 1;
  const took = isLost ? messages.latency * share : messages.ended[index] - messages.sent[index];
  return { x1: xOf(messages.sent[index]), y1, x2: xOf(messages.sent[index] + took), y2: y1 + (y2 - y1) * share };
}

function strokeArrow(pen, place, index, ink, width, headed) {
  const { x1, y1, x2, y2 } = ends(index, place);
  const isHeld = (messages.flags[index] & HELD) !== 0;
  line(pen, x1, y1, x2, y2, ink, width, isHeld ? [4, 3] : messages.flags[index] & COPY ? [1.5, 2.5] : []);
  const angle = Math.atan2(y2 - y1, x2 - x1);
  if (messages.flags[index] & LOST) {
    const arm = 3;
    line(pen, x2 - arm, y2 - arm, x2 + arm, y2 + arm, ink, 1.5);
    line(pen, x2 - arm, y2 + arm, x2 + arm, y2 - arm, ink, 1.5);
  } else if (headed) {
    const [tipX, tipY] = [x2 - Math.cos(angle) * 5, y2 - Math.sin(angle) * 5];
    pen.beginPath();
    pen.moveTo(tipX, tipY);
    for (const turn of [0.38, -0.38]) pen.lineTo(tipX - Math.cos(angle + turn) * 8, tipY - Math.sin(angle + turn) * 8);
    pen.closePath();
    pen.fillStyle = ink;
    pen.fill();
  }
}

function drawArrows(pen, place) {
  choose();
  pen.save();
  pen.beginPath();
  pen.rect(GUTTER - 6, 0, plotWidth() + 12, place.height);
  pen.clip();
  const headed = drawn.arrows.length < plotWidth() / 8;
  const faint = drawn.arrows.length > plotWidth() / 10;
  for (const index of drawn.arrows) {
    const group = isAmiss(index) ? AMISS : CLASSES[classOf[messages.kind[index]]];
    pen.globalAlpha = faint && !group.bold ? 0.4 : 0.8;
    strokeArrow(pen, place, index, colour(group.colour), 1, headed);
  }
  pen.globalAlpha = 1;
  if (view.pinned?.type === "message") {
    for (const index of followed(view.pinned.item)) strokeArrow(pen, place, index, colour("--accent"), index === view.pinned.item ? 3 : 1.8, true);
  } else if (view.hover?.type === "message") {
    strokeArrow(pen, place, view.hover.item, colour("--ink"), 2.2, true);
  }
  pen.restore();
}

/** The arrow nearest to a point, if one is near. */
function arrowAt(x, y, place) {
  let best = null;
  let nearest = 6;
  for (const index of drawn.arrows) {
    const { x1, y1, x2, y2 } = ends(index, place);
    if (Math.min(x1, x2) - x > nearest || x - Math.max(x1, x2) > nearest) continue;
    const length = (x2 - x1) ** 2 + (y2 - y1) ** 2 || 1;
    const along = Math.min(1, Math.max(0, ((x - x1) * (x2 - x1) + (y - y1) * (y2 - y1)) / length));
    const distance = Math.hypot(x - x1 - along * (x2 - x1), y - y1 - along * (y2 - y1));
    if (distance < nearest) [best, nearest] = [index, distance];
  }
  return best;
}

let chains = null;

/**
 * The messages that led to one, and those that followed from it. A node answers in the very moment in which it takes a
 * message, so what left it then is what the message caused.
 */
function followed(index) {
  if (chains?.index === index) return chains.all;
  const before = [];
  let cause = index;
  while (cause !== undefined && before.length < 12) {
    before.unshift(cause);
    const [lane, at] = [messages.from[cause], messages.sent[cause]];
    cause = messagesIn(at, at).find((other) => messages.to[other] === lane && messages.ended[other] === at && !(messages.flags[other] & LOST));
  }
  const all = [...before];
  for (let next = before.length - 1; next < all.length && all.length < 40; next += 1) {
    const [lane, at] = [messages.to[all[next]], messages.ended[all[next]]];
    if (messages.flags[all[next]] & LOST) continue;
    for (let other = below(messages.sent, at); messages.sent[other] === at; other += 1) {
      if (messages.from[other] === lane && !all.includes(other)) all.push(other);
    }
  }
  chains = { index, all };
  return all;
}
