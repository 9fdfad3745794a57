// Puts the page together, and listens.

const { run } = data;
view.pointer = null;
const diagram = make("canvas", { id: "diagram", tabindex: "0", role: "img", "aria-label": `Space-time diagram of ${run.name}: ${many(nodes.length, "node")} over ${span(end)}` });
const note = make("p", { class: "note" });

function drawDiagram() {
  view.width = diagram.clientWidth;
  const place = layout(diagram.getContext("2d"));
  const pen = surface(diagram, place.height);
  targets = [];
  drawGrid(pen, place);
  drawFaults(pen, place);
  lanes.forEach((lane) => drawStrip(pen, place, lane));
  drawJumps(pen, place);
  drawArrows(pen, place);
  lanes.forEach((lane) => drawLife(pen, place, lane));
  drawHandovers(pen, place);
  drawReigns(pen, place);
  drawPrograms(pen, place);
  drawFoundLines(pen, place);
  drawMarks(pen, place);
  drawChecks(pen, place);
  drawViolation(pen, place);
  drawNames(pen, place);
  drawAxis(pen, place);
  if (view.pointer !== null && view.pointer >= view.from) line(pen, xOf(view.pointer), place.reignTop, xOf(view.pointer), place.axisTop, colour("--faint"));
  tellCrowded();
}

/** What is not drawn, and why. */
function tellCrowded() {
  const texts = [];
  if (drawn.crowded.length) {
    texts.push(`Zoom in to see ${TRAFFIC}: ${drawn.crowded.map(([name, number]) => `${count(number)} ${name}`).join(" · ")}`);
  }
  if (data.left_out.messages) {
    const near = data.complete.some(([from, until]) => from <= view.until && until >= view.from);
    texts.push(`A long run: ${count(messages.length)} of ${count(data.left_out.messages + messages.length)} ${TRAFFIC} are kept, those around faults and changes of role${near ? "" : "; none is here"}`);
  }
  if (data.left_out.marks) texts.push(`${many(data.left_out.marks, "repeated event")} left out`);
  const keys = make("span", { class: "keys" }, make("kbd", {}, "point"), " what it is  ", make("kbd", {}, "scroll"), " zoom  ", make("kbd", {}, "drag"), " move  ", make("kbd", {}, "N"), " next event  ", make("kbd", {}, "0"), " everything");
  note.replaceChildren(...texts.map((text) => make("span", {}, text)), keys);
}

/** The target at a point: the last drawn is on top, arrows come next, then the lane itself. */
function targetAt(x, y) {
  if (x < GUTTER - 6) return null;
  const isIn = ({ box: [left, top, width, height] }) => x >= left - 2 && x <= left + width + 2 && y >= top && y <= top + height;
  const target = targets.findLast(isIn);
  if (target) return target;
  const arrow = arrowAt(x, y, placed);
  if (arrow !== null) return { type: "message", item: arrow };
  const lane = placed.rows.findIndex((row) => y >= row.top && y < row.top + row.height);
  return lane < 0 ? null : { type: "lane", item: { lane: lanes[lane], at: atOf(x) } };
}

function point(event) {
  view.pointer = event.offsetX >= GUTTER ? atOf(event.offsetX) : null;
  view.hover = targetAt(event.offsetX, event.offsetY);
  diagram.classList.toggle("hit", view.hover !== null && view.hover.type !== "lane");
  if (!view.pinned) tell(view.hover, event.clientX, event.clientY);
  repaint();
}

function pin(event) {
  const target = targetAt(event.offsetX, event.offsetY);
  view.pinned = target && target.type !== "lane" ? target : null;
  tell(view.pinned ?? target, event.clientX, event.clientY);
  repaint();
}

diagram.addEventListener("pointerdown", (event) => {
  if (event.button !== 0) return;
  diagram.setPointerCapture(event.pointerId);
  const start = { x: event.offsetX, from: view.from, until: view.until };
  let moved = false;
  const move = (now) => {
    if (Math.abs(now.offsetX - start.x) < 4 && !moved) return;
    moved = true;
    diagram.classList.add("drag");
    const shift = ((start.x - now.offsetX) / plotWidth()) * (start.until - start.from);
    look(start.from + shift, start.until + shift);
  };
  const stop = (now) => {
    diagram.classList.remove("drag");
    diagram.removeEventListener("pointermove", move);
    diagram.removeEventListener("pointerup", stop);
    if (!moved) pin(now);
  };
  diagram.addEventListener("pointermove", move);
  diagram.addEventListener("pointerup", stop);
});
diagram.addEventListener("pointermove", (event) => { if (event.buttons === 0) point(event); });
diagram.addEventListener("pointerleave", () => {
  view.pointer = null;
  view.hover = null;
  if (!view.pinned) tell(null);
  repaint();
});
diagram.addEventListener("dblclick", (event) => zoom(0.25, atOf(event.offsetX)));
// Whoever scrolls the page does not stop at the diagram: neither a scroll that comes from elsewhere is taken for a zoom,
// nor one that would zoom out of the whole.
let scrolledAt = -Infinity;
addEventListener("wheel", (event) => { if (event.target !== diagram) scrolledAt = event.timeStamp; }, { passive: true });
diagram.addEventListener("wheel", (event) => {
  const isAll = view.from <= 0 && view.until >= end && event.deltaY > 0;
  if (isAll || event.timeStamp - scrolledAt < 300) {
    scrolledAt = event.timeStamp;
    return;
  }
  event.preventDefault();
  const sideways = event.shiftKey ? event.deltaY : event.deltaX;
  if (Math.abs(sideways) > Math.abs(event.shiftKey ? 0 : event.deltaY)) look(view.from + sideways * perPixel(), view.until + sideways * perPixel());
  else zoom(Math.exp(Math.max(-60, Math.min(60, event.deltaY)) * 0.006), atOf(Math.max(GUTTER, event.offsetX)));
}, { passive: false });

/** Moments worth a stop: faults, failures, and events that matter. */
const stops = [...new Set([
  ...data.spans.flatMap((fault) => [fault.from_us, fault.until_us]),
  ...marks.filter((mark) => SIGNS[mark.kind].rank >= 5).map((mark) => mark.at),
  ...data.expectations.filter((check) => !check.held).map((check) => check.at),
  ...jumps.map((jump) => jump.before.at_us),
  ...(data.violation ? [data.violation.at_us] : []),
])].sort((one, other) => one - other);

/** The next stop after the middle, or the one before it. */
function step(direction) {
  const middle = (view.from + view.until) / 2;
  const near = perPixel();
  const next = direction > 0 ? stops.find((at) => at > middle + near) : stops.findLast((at) => at < middle - near);
  if (next !== undefined) goTo(next);
}

const keys = {
  ArrowLeft: () => look(view.from - (view.until - view.from) / 5, view.until - (view.until - view.from) / 5),
  ArrowRight: () => look(view.from + (view.until - view.from) / 5, view.until + (view.until - view.from) / 5),
  "+": () => zoom(0.5),
  "=": () => zoom(0.5),
  "-": () => zoom(2),
  0: () => look(0, end),
  Home: () => look(0, end),
  n: () => step(1),
  p: () => step(-1),
  t: () => document.getElementById("theme").click(),
  "/": () => (programs ? logSearch : searchBox).focus(),
  Escape: () => { view.pinned = null; tell(null); repaint(); },
};
addEventListener("keydown", (event) => {
  const act = keys[event.key] ?? keys[event.key.toLowerCase()];
  if (!act || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  act();
});

/** A switch for a group of things in the diagram. */
function chip(id, name, number, about, ink) {
  const toggle = () => {
    const isOff = !view.hidden.delete(id) && view.hidden.add(id);
    button.setAttribute("aria-pressed", String(!isOff));
    repaint();
  };
  const button = make("button", { class: "chip", "data-id": id, "aria-pressed": "true", title: about, click: toggle },
    ink ? make("i", { style: `color:var(${ink})` }) : null, name, make("small", {}, count(number)));
  return button;
}

const GROUPS = { events: "events", ...legend.groups };

function filters() {
  const all = Array.from({ length: messages.length }, (_, index) => index);
  const kinds = [...CLASSES, AMISS].flatMap((group, number) => {
    const found = all.filter((index) => (isAmiss(index) ? CLASSES.length : classOf[messages.kind[index]]) === number).length;
    return found ? [chip(group.id, group.name, found, group.about, group.colour)] : [];
  });
  const events = Object.entries(GROUPS).flatMap(([group, name]) => {
    const found = marks.filter((mark) => SIGNS[mark.kind].group === group).length;
    return found ? [chip(`${group === "rows" ? "rows" : group}`, name, found, `Events: ${name}`)] : [];
  });
  const titled = (title, chips) => (chips.length ? [make("small", {}, title), ...chips] : []);
  return make("div", { class: "bar" }, titled("network", kinds), titled("events", events), programs ? null : make("div", { class: "search" }, searchBox, results));
}

function broken() {
  const violation = data.violation;
  if (!violation) return null;
  // A check or an assertion has its name in the headline.
  const demand = data.headline.includes(violation.invariant) ? "" : ` (${violation.invariant})`;
  return make("section", { class: "broken" },
    statement(data.headline), exchangeList(data.exchanges), raceTable(data.race),
    make("small", {}, `Rule ${violation.oracle}${demand}, violated at `, make("button", { click: () => goTo(violation.at_us, end / 8) }, moment(violation.at_us)),
      violation.nodes.length ? `, ${violation.nodes.join(", ")}` : "", violation.source ? ` · ${violation.source}` : ""));
}

const FAILURES = { liveness: "DID NOT RECOVER", expectation: "NOT AS EXPECTED", safety: "INVARIANT BROKEN" };

function header() {
  const passed = run.exit_code === 0;
  const label = [run.verdict_label, FAILURES[run.verdict]].filter(Boolean).join(": ");
  return make("header", {},
    make("span", { class: passed ? "verdict" : "verdict bad" }, `${passed ? "✓" : "✗"} ${label}`),
    make("h1", {}, run.name),
    make("div", { class: "tools" }, themeSwitch(() => { colours.clear(); repaint(); })),
    make("p", { class: "about" }, run.about));
}

function facts() {
  const fact = (name, value) => make("span", {}, `${name} `, make("b", {}, value));
  return make("div", { class: "facts" },
    fact("seed", String(run.seed)), programs ? null : fact("engine", [run.engine, run.wire].filter(Boolean).join(", ")),
    run.sabotage ? fact("guard off", run.sabotage) : null,
    fact("nodes", String(nodes.length)), fact("simulated", span(end)),
    run.delivered + run.lost ? [fact(TRAFFIC, `${count(run.delivered)} delivered, ${count(run.lost)} lost`), fact("sent", size(run.bytes))] : null,
    run.convergence === null ? null : fact("recovered", run.convergence ? `after ${span(run.convergence)} (limit ${span(run.convergence_bound)})` : "at once after the last fault"));
}

// What the verdict rests on. A check that did not run, and a warning, must be seen without a click.
function basis() {
  const line = ([label, text]) => make("p", { class: "about" }, make("b", {}, label), ` ${text}`);
  const isCaveat = ([label]) => !["checked", "held"].includes(label);
  return make("section", { id: "basis" }, run.basis.filter(isCaveat).map(line),
    make("details", {}, make("summary", {}, "What was checked"), run.basis.filter((fact) => !isCaveat(fact)).map(line)));
}

function checks() {
  if (data.expectations.length === 0 && run.unfired.length === 0) return null;
  const item = (check) => make("li", { class: check.held ? null : "bad", click: () => { goTo(check.at); scrollTo({ top: 0 }); } },
    make("span", {}, check.held ? "✓" : "✗"), make("time", {}, moment(check.at)),
    make("div", {}, check.text, check.seen ? make("em", {}, ` — ${check.seen}`) : null));
  return make("section", { class: "checks" }, make("h2", {}, "What was expected"),
    make("ul", {}, data.expectations.map(item), run.unfired.map((text) => make("li", { class: "bad" }, make("span", {}, "✗"), make("time"), `never fired: ${text}`))));
}

document.body.append(make("main", {}, header(), facts(), broken(), basis(), causeCards(), whySummary(), filters(),
  make("div", { class: "sheet" }, overview, curveSheet, diagram), note, logPane(), story(), jumpList(),
  make("div", { class: "charts" }, chartSheets), checks(),
  make("p", { class: "again" }, "Run it again: ", make("code", {}, run.reproduce), make("br"), "digest ", make("code", {}, run.digest))), tip);
painters.push(drawDiagram, drawOverview, drawCurve, () => charts.forEach(drawChart));
new ResizeObserver(repaint).observe(diagram);
addEventListener("hashchange", recall);
view.width = diagram.clientWidth;
if (!recall()) repaint();

// For scripts that drive the page: where something is on the screen, and what is seen.
globalThis.firedrill = {
  view,
  look,
  places: (type) => targets.filter((target) => target.type === type).map(({ item, box: [x, y, width, height] }) => ({ item, x: x + width / 2, y: y + height / 2 })),
  arrows: () => drawn.arrows.map((index) => { const { x1, y1, x2, y2 } = ends(index, placed); return { index, x: (x1 + x2) / 2, y: (y1 + y2) / 2 }; }),
};
