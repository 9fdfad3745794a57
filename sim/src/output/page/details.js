// What is pointed at, in full: the event, and what its node held for true before and after it.

const tip = make("div", { id: "tip", hidden: true, role: "status" });

/** Names that are gone, and names that are new, among those that stayed. */
function changedNames(before, after) {
  const [old, fresh] = [before.split(" "), after.split(" ")];
  const gone = old.filter((name) => !fresh.includes(name)).map((name) => make("del", {}, name));
  const here = fresh.map((name) => (old.includes(name) ? name : make("ins", {}, name)));
  return [...gone, ...here].flatMap((name, index) => (index ? [" ", name] : [name]));
}

/** A node's state as rows: what changed at this moment shows both. */
function stateRows(lane, at) {
  const rows = lane.beliefs.flatMap((belief) => {
    const [before, after] = believed(belief, at);
    if (after === null) return [];
    const isView = belief.subject === legend.view;
    const value = before === null || before === after ? [after]
      : isView ? changedNames(before, after)
      : [make("del", {}, before), " ", make("ins", {}, after)];
    return [make("dt", {}, isView ? "sees" : belief.subject), make("dd", {}, value)];
  });
  const ahead = clockAt(lane, at);
  if (Math.abs(ahead) >= 1e3) rows.push(make("dt", {}, "wall clock"), make("dd", {}, `${ahead > 0 ? "+" : ""}${span(ahead)}`));
  for (const chart of charts.filter((chart) => chart.steps && !chart.title.startsWith("Wall"))) {
    const series = chart.series.find((series) => series.lane === lane.index);
    const value = series && valueAt(series, at);
    if (value !== null && value !== undefined && chart.title !== "Members in view") {
      rows.push(make("dt", {}, legend.short[chart.title] ?? chart.title.replace("Counter ", "")), make("dd", {}, count(value)));
    }
  }
  return make("dl", {}, rows);
}

function messageText(index) {
  const [from, to] = [lanes[messages.from[index]], lanes[messages.to[index]]];
  return `${from.name} → ${to.name}: ${legend.says[messages.kinds[messages.kind[index]]] ?? `sends ${messages.kinds[messages.kind[index]]}`}`;
}

function messageFate(index) {
  const flags = messages.flags[index];
  const took = messages.ended[index] - messages.sent[index];
  if (flags & LOST) return "lost";
  if (messages.ended[index] > end) return "still under way";
  const notes = [flags & HELD ? "held back" : "", flags & COPY ? "a second copy" : "", flags & REFUSED ? "refused" : ""].filter(Boolean);
  return `${notes.length ? `${notes.join(", ")}; ` : ""}after ${span(took)}`;
}

/** What each kind of target says: its time, a sentence, and more. */
const TOLD = {
  mark: (mark) => [mark.at, `${lanes[mark.lane].name} ${mark.text}`, stateRows(lanes[mark.lane], mark.at)],
  message: (index, isPinned) => {
    const at = messages.ended[index];
    const caused = marks.filter((mark) => mark.at === at && mark.lane === messages.to[index] && !(messages.flags[index] & LOST));
    const list = make("dl", {},
      make("dt", {}, "arrives"), make("dd", {}, messageFate(index)),
      make("dt", {}, "size"), make("dd", {}, size(messages.bytes[index])),
      ...caused.slice(0, 4).flatMap((mark) => [make("dt", {}, "then"), make("dd", {}, `${lanes[mark.lane].name} ${mark.text}`)]));
    if (!isPinned) return [messages.sent[index], messageText(index), list];
    const steps = followed(index).slice(0, 12).map((step) => make("li", { class: step === index ? "here" : null }, `${moment(messages.sent[step], 1)}  ${messageText(step)}`));
    return [messages.sent[index], messageText(index), list, make("ol", { class: "steps" }, steps)];
  },
  fault: (fault) => {
    const lasted = fault.momentary ? "for a moment" : fault.until_us >= end ? "until the end" : `for ${span(fault.until_us - fault.from_us)}`;
    return [fault.from_us, fault.text, make("dl", {},
      make("dt", {}, "lasts"), make("dd", {}, lasted),
      ...(fault.lanes.length ? [make("dt", {}, "touches"), make("dd", {}, fault.lanes.map((lane) => lanes[lane]?.name).join(", "))] : []))];
  },
  reign: (reign) => [reign.from,
    reign.holders.length === 0 ? `Nobody ${LEADS.did} for ${span(reign.until - reign.from)}`
      : `${reign.holders.map((holder) => holder.lane.name).join(" and ")} ${LEADS.did} for ${span(reign.until - reign.from)}`],
  check: (check) => [check.at, `${check.held ? "Holds" : "Does not hold"}: ${check.text}`, check.seen ? make("p", {}, check.seen) : null],
  violation: (broken) => [broken.at_us, data.headline],
  clock: ({ at, lane, ahead }) => [at, `The wall clock of ${lane.name} is ${span(Math.abs(ahead))} ${ahead < 0 ? "behind" : "ahead"}`],
  lane: ({ lane, at }) => {
    const band = bandAt(lane, at);
    const state = band === null ? "has not started" : { up: "runs", paused: "is held", down: "is down", ...legend.states }[band.state];
    return [at, `${lane.name} ${state}`, band && band.state !== "down" ? stateRows(lane, at) : null];
  },
};

/** Shows what a target says beside a point; pinned, it stays and offers what can be done with it. */
function tell(target, x, y) {
  if (!target) {
    tip.hidden = true;
    return;
  }
  const isPinned = target === view.pinned;
  const [at, sentence, ...more] = TOLD[target.type](target.item, isPinned);
  const close = () => { view.pinned = null; tell(null); repaint(); };
  const footer = isPinned ? make("footer", {},
    make("button", { click: () => goTo(at, Math.max(SHORTEST, (view.until - view.from) / 5)) }, "Look closer"),
    make("button", { click: (event) => copy(`${location.href.split("#")[0]}#t=${(at / 1e6).toFixed(6)}`, event.target) }, "Copy link"),
    make("button", { click: close }, "Close")) : null;
  tip.replaceChildren(make("time", {}, moment(at, Math.min(1e3, perPixel()))), make("strong", {}, sentence), ...more.filter(Boolean), ...(footer ? [footer] : []));
  tip.classList.toggle("pinned", isPinned);
  tip.hidden = false;
  const { width, height } = tip.getBoundingClientRect();
  tip.style.left = `${Math.max(6, x + 16 + width > innerWidth ? x - width - 14 : x + 16)}px`;
  tip.style.top = `${Math.max(6, Math.min(y + 14, innerHeight - height - 8))}px`;
}

/** Puts a text on the clipboard, and says so on the button. */
function copy(text, button) {
  const said = button.textContent;
  navigator.clipboard?.writeText(text).then(() => {
    button.textContent = "Copied";
    setTimeout(() => { button.textContent = said; }, 1200);
  }, () => { location.href = text; });
}
