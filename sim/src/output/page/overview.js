// The whole run in one strip, with the part that is seen below it marked. Dragging moves it, or draws a new one.

const OVERVIEW = 46;
const overview = make("canvas", { id: "overview", "aria-label": "The whole run; drag to choose a part of it" });

const overviewX = (at) => GUTTER + (at / end) * plotWidth();
const overviewAt = (x) => Math.min(end, Math.max(0, ((x - GUTTER) / plotWidth()) * end));

function drawOverview() {
  const pen = surface(overview, OVERVIEW);
  const tall = (OVERVIEW - 16) / lanes.length;
  const thick = Math.max(1, Math.min(6, tall - 1));
  const piece = (from, until, y, height, ink) => {
    pen.fillStyle = ink;
    pen.fillRect(overviewX(from), y, Math.max(1, overviewX(until) - overviewX(from)), height);
  };
  for (const fault of data.spans) piece(fault.from_us, fault.until_us, 4, 2, colour("--bad"));
  lanes.forEach((lane, index) => {
    const y = 9 + index * tall + (tall - thick) / 2;
    for (const sight of sights[index] ?? []) piece(sight.from, sight.until, y + thick / 4, thick / 2, tintOf(sight));
    for (const band of lane.bands) {
      if (band.state === "down") piece(band.from_us, band.until_us, y + thick / 2 - 0.5, 1, colour("--bad"));
      if (band.state === "up" && !sights[index]?.length) piece(band.from_us, band.until_us, y + thick / 4, thick / 2, colour("--calm"));
      if (band.state === "paused") piece(band.from_us, band.until_us, y, thick, colour("--soft"));
    }
  });
  for (const { from, until, holders } of reigns) {
    for (const { lane } of holders) piece(from, until, 9 + lane.index * tall + (tall - thick) / 2, thick, colour(lane.hue));
  }
  if (data.violation) piece(data.violation.at_us, data.violation.at_us, 0, OVERVIEW, colour("--bad"));
  const [left, right] = [overviewX(view.from), overviewX(view.until)];
  pen.fillStyle = colour("--paper");
  pen.globalAlpha = 0.72;
  pen.fillRect(GUTTER, 0, left - GUTTER, OVERVIEW);
  pen.fillRect(right, 0, view.width - right, OVERVIEW);
  pen.globalAlpha = 1;
  pen.strokeStyle = colour("--accent");
  pen.lineWidth = 1.5;
  pen.beginPath();
  pen.roundRect(left, 2, Math.max(3, right - left), OVERVIEW - 4, 4);
  pen.stroke();
  pen.fillStyle = colour("--soft");
  pen.fillText(span(view.until - view.from), 12, OVERVIEW / 2 - 7);
  pen.fillText(`of ${span(end)}`, 12, OVERVIEW / 2 + 7);
}

overview.addEventListener("pointerdown", (event) => {
  overview.setPointerCapture(event.pointerId);
  const start = overviewAt(event.offsetX);
  const isAll = view.from <= 0 && view.until >= end;
  const grabbed = !isAll && start >= view.from && start <= view.until ? start - view.from : null;
  const length = view.until - view.from;
  const move = (now) => {
    const at = overviewAt(now.offsetX);
    if (grabbed !== null) look(at - grabbed, at - grabbed + length);
    else if (Math.abs(overviewX(at) - overviewX(start)) > 3) look(Math.min(start, at), Math.max(start, at));
  };
  const stop = () => {
    overview.removeEventListener("pointermove", move);
    overview.removeEventListener("pointerup", stop);
  };
  overview.addEventListener("pointermove", move);
  overview.addEventListener("pointerup", stop);
});
overview.addEventListener("dblclick", () => look(0, end));
