// The log of all nodes, for the stretch of time that the diagram shows. A search looks through the whole run.
// Only the rows in sight are in the document, so the number of lines does not matter.

/* global below, colour, count, data, end, goTo, lanes, make, many, moment, painters, programs, repaint, times, view, xOf */
/* exported drawFoundLines, logPane */

const LOG_ROW = 18;
const LOG_ROWS = 18;

const log = programs?.log ?? { at: [], lane: [], kind: [], text: [], left_out: 0 };
const logTimes = times(log.at);
const logRows = make("div");
const logRoom = make("div", {}, logRows);
const logList = make("div", { id: "lines", style: `height:${LOG_ROW * LOG_ROWS}px`, scroll: () => showRows() }, logRoom);
const logSearch = make("input", {
  id: "log-search", type: "search", placeholder: "Search the whole log", "aria-label": "Search the log", autocomplete: "off",
  input: () => chooseLines(), keydown: (event) => event.stopPropagation(),
});
const logNode = make("select", { id: "log-node", "aria-label": "Node", change: () => chooseLines() },
  make("option", { value: "" }, "all nodes"), lanes.map((lane) => make("option", { value: String(lane.index) }, lane.name)));
const logUnusual = make("input", { id: "log-unusual", type: "checkbox", change: () => chooseLines() });
const logCount = make("small", { id: "log-count" });

/** The numbers of the lines in the pane, the moment that it is scrolled to, and the line that was clicked. */
const pane = { lines: [], at: data.violation?.at_us ?? 0, picked: null, stretch: "", isSearch: false };
let lowerCase = null;

function chooseLines() {
  const wanted = logSearch.value.toLowerCase().split(/\s+/).filter(Boolean);
  pane.isSearch = wanted.length > 0;
  if (pane.isSearch) lowerCase ??= log.text.map((text) => text.toLowerCase());
  const [first, last] = pane.isSearch ? [0, logTimes.length] : [below(logTimes, view.from), below(logTimes, view.until + 0.5)];
  const lane = logNode.value === "" ? null : Number(logNode.value);
  pane.lines = [];
  for (let index = first; index < last; index += 1) {
    const isOfNode = lane === null || log.lane[index] === null || log.lane[index] === lane;
    const isWanted = wanted.every((word) => lowerCase[index].includes(word));
    if (isOfNode && isWanted && !(logUnusual.checked && log.kind[index] === "p")) pane.lines.push(index);
  }
  const missing = log.left_out ? `; ${count(log.left_out)} in the middle of the run are left out` : "";
  logCount.textContent = `${many(pane.lines.length, "line")} of ${count(logTimes.length)}${missing}`;
  logRoom.style.height = `${pane.lines.length * LOG_ROW}px`;
  if (pane.at < view.from || pane.at > view.until) pane.at = (view.from + view.until) / 2;
  const picked = pane.lines.indexOf(pane.picked);
  const row = picked >= 0 ? picked : pane.lines.findLastIndex((index) => logTimes[index] <= pane.at);
  logList.scrollTop = (row - LOG_ROWS * 0.7) * LOG_ROW;
  showRows();
  repaint();
}

function showRows() {
  const first = Math.floor(logList.scrollTop / LOG_ROW);
  const row = (index) => {
    const [at, lane] = [logTimes[index], lanes[log.lane[index]]];
    const pick = () => {
      [pane.picked, pane.at] = [index, at];
      goTo(at, Math.min(view.until - view.from, end / 6));
      showRows();
    };
    const point = () => { view.pointer = at; repaint(); };
    return make("p", { class: log.kind[index], "aria-current": index === pane.picked, title: log.text[index], click: pick, pointerenter: point },
      make("time", {}, moment(at)), make("b", { style: lane && `color:var(${lane.hue})` }, lane?.name ?? ""), log.text[index]);
  };
  logRows.style.transform = `translateY(${first * LOG_ROW}px)`;
  logRows.replaceChildren(...pane.lines.slice(first, first + LOG_ROWS + 1).map(row));
}

/** A tick on its lane for each line that a search has found. */
function drawFoundLines(pen, place) {
  if (!pane.isSearch) return;
  pen.fillStyle = colour("--accent");
  for (const index of pane.lines) {
    const [at, row] = [logTimes[index], place.rows[log.lane[index]]];
    if (row && at >= view.from && at <= view.until) pen.fillRect(xOf(at) - 1, row.middle - 9, 2, 18);
  }
}

function logPane() {
  if (!programs) return null;
  painters.push(() => {
    const stretch = `${view.from} ${view.until}`;
    if (stretch === pane.stretch) return;
    pane.stretch = stretch;
    if (!pane.isSearch) chooseLines();
  });
  const unusual = programs.cause.compared_with ? make("label", {}, logUnusual, "not in a passing run") : null;
  const names = Math.max(...lanes.map((lane) => lane.name.length));
  return make("section", { class: "sheet log", style: `--names:${names}ch` }, make("div", { class: "bar" }, logSearch, logNode, unusual, logCount), logList);
}
