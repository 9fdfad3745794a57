// Numbers under the diagram, on the same time axis. A line of a node has the colour of its lane.

const CHART = 84;

const charts = [
  ...clocks(),
  ...data.charts.map((chart) => ({ ...chart, series: chart.series.map((series) => ({ ...series, at: times(series.at) })) })),
].map((chart) => ({ ...chart, canvas: make("canvas", { "aria-label": chart.title }), legend: make("div", { class: "legend" }) }));

/** How far wall clocks were off, where any was. */
function clocks() {
  const off = nodes.filter((lane) => lane.clock.length > 0);
  if (off.length === 0) return [];
  const series = off.map((lane) => ({
    name: lane.name, lane: lane.index, at: Float64Array.from([0, ...lane.clock.map(([at]) => at)]), value: [0, ...lane.clock.map(([, ahead]) => ahead / 1e6)],
  }));
  return [{ title: "Wall clocks ahead of true time", unit: "seconds", steps: true, series }];
}

/** The number that stands at a moment. */
const valueAt = (series, at) => series.value[below(series.at, at + 0.5) - 1] ?? null;

/** What is true of the whole cluster is drawn in ink; what it is measured against, in dashes. */
const MEASURES = ["truth", "time passed", "sum of the ledger"];
const isMeasure = (series) => series.lane === null && MEASURES.includes(series.name);
const inkOf = (series) => colour(series.lane === null ? (series.name === "lost" ? "--bad" : "--ink") : lanes[series.lane].hue);

const short = (value) => {
  const size = Math.abs(value);
  if (size >= 1e6) return `${Number((value / 1e6).toPrecision(3))} M`;
  if (size >= 1e4) return `${Number((value / 1e3).toPrecision(3))} k`;
  return count(value) === String(value) || size >= 100 ? count(value) : String(Number(value.toPrecision(3)));
};

function drawChart(chart) {
  const pen = surface(chart.canvas, CHART);
  const pieces = chart.series.map((series) => [Math.max(0, below(series.at, view.from) - 1), below(series.at, view.until) + 1]);
  let [low, high] = [0, 0];
  let isFirst = true;
  chart.series.forEach((series, index) => {
    for (let point = pieces[index][0]; point < Math.min(pieces[index][1], series.value.length); point += 1) {
      const value = series.value[point];
      if (value === null) continue;
      low = isFirst ? value : Math.min(low, value);
      high = isFirst ? value : Math.max(high, value);
      isFirst = false;
    }
  });
  // Small differences of large numbers are worth seeing; else zero is the ground.
  if (low > 0 && low < high * 0.7) low = 0;
  if (high === low) [low, high] = [Math.min(0, low), high + 1];
  const [top, foot] = [8, CHART - 8];
  const yOf = (value) => foot - ((value - low) / (high - low)) * (foot - top);
  for (const value of [low, high]) {
    line(pen, GUTTER, yOf(value), view.width - MARGIN, yOf(value), colour("--line"));
    pen.fillStyle = colour("--soft");
    pen.textAlign = "right";
    pen.fillText(short(value), GUTTER - 8, yOf(value));
    pen.textAlign = "left";
  }
  pen.save();
  pen.beginPath();
  pen.rect(GUTTER, 0, plotWidth(), CHART);
  pen.clip();
  chart.series.forEach((series, index) => {
    pen.beginPath();
    let isDown = false;
    let y = 0;
    for (let point = pieces[index][0]; point < Math.min(pieces[index][1], series.value.length); point += 1) {
      const value = series.value[point];
      const x = xOf(series.at[point]);
      if (isDown && chart.steps) pen.lineTo(x, y);
      if (value === null) { isDown = false; continue; }
      y = yOf(value);
      pen[isDown ? "lineTo" : "moveTo"](x, y);
      isDown = true;
    }
    if (isDown && chart.steps) pen.lineTo(xOf(end), y);
    pen.strokeStyle = inkOf(series);
    pen.lineWidth = series.lane === null ? 1.4 : 1.8;
    pen.setLineDash(isMeasure(series) ? [5, 3] : []);
    pen.globalAlpha = chart.series.length > 9 ? 0.55 : 0.9;
    pen.stroke();
  });
  pen.restore();
  const at = view.pointer;
  if (at !== null && at >= view.from && at <= view.until) line(pen, xOf(at), 0, xOf(at), CHART, colour("--faint"));
  const shown = chart.series.length > 9 ? chart.series.filter((series) => series.lane === null) : chart.series;
  chart.legend.replaceChildren(...shown.map((series) => {
    const value = at === null ? null : valueAt(series, at);
    const swatch = make("i", { style: `color:${inkOf(series)}`, class: isMeasure(series) ? "dashed" : null });
    return make("span", {}, swatch, series.name, value === null ? null : make("b", {}, short(value)));
  }));
}

const chartSheets = charts.map((chart) =>
  make("section", { class: "sheet chart" }, make("h2", {}, chart.title, make("small", {}, chart.unit)), chart.legend, chart.canvas));
