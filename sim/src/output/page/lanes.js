// The lanes: who ran, who led, who saw whom, what was done to them, and what happened on them.

/** Heights in pixels. */
const FAULT_ROW = 20;
const REIGN_ROW = 26;
const CHECK_ROW = 22;
const AXIS_ROW = 24;
const FAULT_ROWS_MAX = 6;

/** What was drawn where, for whoever points at it: the last is on top. */
let targets = [];

/** Rows of faults, so that no two names meet while the whole run is seen. */
function packed(pen) {
  const rows = [];
  pen.font = BOLD;
  const scale = plotWidth() / end;
  return data.spans.map((fault) => {
    const from = fault.from_us * scale;
    const until = Math.max(fault.until_us * scale, from + textWidth(pen, fault.text) + 16);
    let row = rows.findIndex((taken) => taken <= from);
    if (row < 0) row = rows.length < FAULT_ROWS_MAX ? rows.length : rows.indexOf(Math.min(...rows));
    rows[row] = Math.max(rows[row] ?? 0, until + 4);
    return { ...fault, row };
  });
}

let placed = { width: 0 };

/** Where everything stands, from top to bottom. */
function layout(pen) {
  if (placed.width === view.width) return placed;
  const faults = packed(pen);
  const faultRows = Math.max(0, ...faults.map((fault) => fault.row + 1));
  let top = 8;
  const faultTop = top;
  top += faultRows * FAULT_ROW + (faultRows ? 8 : 0);
  const reignTop = top;
  if (reigns.length) top += REIGN_ROW + 6;
  const tall = Math.max(lanes.length > 24 ? 14 : 26, Math.min(84, 470 / lanes.length));
  const rows = lanes.map((_, index) => ({ top: top + index * tall, height: tall, middle: top + (index + (tall > 44 ? 0.52 : 0.5)) * tall }));
  top += lanes.length * tall + 4;
  const clientTop = top;
  top += clientsHeight;
  const checkTop = top;
  if (data.expectations.length) top += CHECK_ROW;
  placed = { width: view.width, faults, faultTop, reignTop, rows, tall, clientTop, checkTop, axisTop: top, height: top + AXIS_ROW };
  return placed;
}

/** The part of a stretch that is seen, in pixels; `null` when none is. */
function seen(from, until) {
  if (until < view.from || from > view.until) return null;
  const left = Math.max(GUTTER, xOf(from));
  return { left, right: Math.max(left + 1, Math.min(view.width - MARGIN, xOf(until))) };
}

/** Round moments that have room for their words. */
function ticks() {
  const round = [1, 2, 5].flatMap((digit) => Array.from({ length: 8 }, (_, power) => digit * 10 ** power));
  const steps = [...round, 15e6, 30e6, 60e6, 120e6, 300e6, 600e6, 1800e6, 3600e6, 7200e6, 21600e6, 43200e6].sort((one, other) => one - other);
  const step = steps.find((us) => us / perPixel() >= 84) ?? 86400e6;
  const first = Math.ceil(view.from / step);
  return { step, at: Array.from({ length: Math.max(0, Math.floor(view.until / step) - first + 1) }, (_, index) => (first + index) * step) };
}

function drawGrid(pen, place) {
  for (const at of ticks().at) line(pen, xOf(at), place.reignTop, xOf(at), place.axisTop + 4, colour("--line"));
}

function drawAxis(pen, place) {
  const { step, at } = ticks();
  pen.textAlign = "center";
  pen.fillStyle = colour("--soft");
  for (const tick of at) {
    const text = end < 900e6 ? moment(tick, step) : hours(tick, step);
    pen.fillText(text, Math.min(xOf(tick), view.width - textWidth(pen, text) / 2 - 4), place.axisTop + 14);
  }
  pen.textAlign = "left";
}

/** Names of the lanes, and a line under each. */
function drawNames(pen, place) {
  pen.fillStyle = colour("--sheet");
  pen.fillRect(0, 0, GUTTER - 9, place.height);
  lanes.forEach((lane, index) => {
    const row = place.rows[index];
    pen.font = place.tall > 30 ? `600 13px ${FONT.slice(5)}` : BOLD;
    pen.fillStyle = colour(lane.kind !== "node" ? "--soft" : lane.hue);
    pen.fillRect(12, row.middle - 6, 4, 12);
    pen.fillStyle = colour("--ink");
    pen.fillText(fitted(pen, lane.name, GUTTER - 32), 23, row.middle);
  });
  pen.font = FONT;
  pen.fillStyle = colour("--soft");
  if (reigns.length) pen.fillText(LEADS.title, 12, place.reignTop + REIGN_ROW / 2);
  if (place.faults.length) pen.fillText("faults", 12, place.faultTop + FAULT_ROW / 2);
  if (clientsHeight) pen.fillText("clients", 12, place.clientTop + 9);
  if (data.expectations.length) pen.fillText("expected", 12, place.checkTop + CHECK_ROW / 2);
}

function drawFaults(pen, place) {
  for (const fault of place.faults) {
    const part = seen(fault.from_us, fault.until_us);
    const y = place.faultTop + fault.row * FAULT_ROW;
    if (part) {
      for (const lane of fault.momentary ? [] : fault.lanes) {
        const row = place.rows[lane];
        if (row) {
          pen.fillStyle = colour("--fault");
          pen.fillRect(part.left, row.top, part.right - part.left, row.height);
        }
      }
      const lowest = Math.max(...fault.lanes.map((lane) => place.rows[lane]?.middle ?? 0), 0);
      if (fault.from_us >= view.from && lowest) line(pen, part.left, y + 8, part.left, lowest, colour("--bad"), 1, [2, 3]);
    }
    const at = xOf(fault.from_us);
    const left = part?.left ?? at;
    const width = part ? part.right - part.left : 0;
    const wide = textWidth(pen, fault.text) + 14;
    if (!part && (at > view.width || at + wide < GUTTER)) continue;
    if (part) box(pen, left, y + 1, Math.max(width, 3), FAULT_ROW - 4, 3, colour("--bad"));
    const inside = width > wide;
    pen.font = BOLD;
    pen.fillStyle = colour(inside ? "--sheet" : "--bad");
    if (part && inside) pen.fillText(fault.text, left + 7, y + FAULT_ROW / 2 - 1);
    else if (part) words(pen, fault.text, left + Math.max(width, 3) + 5, y + FAULT_ROW / 2 - 1, colour("--bad"));
    pen.font = FONT;
    if (part) targets.push({ type: "fault", item: fault, box: [left, y, Math.max(width, wide), FAULT_ROW] });
  }
}

/** One line for the whole cluster: who leads, and for how long nobody does. */
function drawReigns(pen, place) {
  const y = place.reignTop;
  reigns.forEach((reign, index) => {
    const part = seen(reign.from, reign.until);
    if (!part) return;
    const width = part.right - part.left;
    const height = REIGN_ROW - 6;
    if (reign.holders.length === 0) {
      const isGap = index > 0;
      hatch(pen, part.left, y + 2, width, height, colour(isGap ? "--bad" : "--faint"));
      const text = isGap ? `nobody · ${span(reign.until - reign.from)}` : "";
      pen.font = BOLD;
      const wide = textWidth(pen, text);
      if (text && width > wide + 16) {
        box(pen, part.left + (width - wide) / 2 - 7, y + 3, wide + 14, height - 2, 8, colour("--sheet"));
        pen.fillStyle = colour("--bad");
        pen.fillText(text, part.left + (width - wide) / 2, y + 2 + height / 2);
      }
    }
    reign.holders.forEach((holder, rank) => {
      const share = height / reign.holders.length;
      box(pen, part.left, y + 2 + rank * share, width, share - (rank < reign.holders.length - 1 ? 1 : 0), 3, colour(holder.lane.hue));
      pen.font = BOLD;
      const whole = holder.epoch === null ? holder.lane.name : `${holder.lane.name} · epoch ${holder.epoch}`;
      const text = textWidth(pen, whole) <= width - 14 ? whole : holder.lane.name;
      pen.fillStyle = colour("--sheet");
      if (share > 12) pen.fillText(fitted(pen, text, width - 14), part.left + 8, y + 2 + height / 2);
    });
    pen.font = FONT;
    targets.push({ type: "reign", item: reign, box: [part.left, y, width, REIGN_ROW] });
  });
}

/** The lead leaves one lane and comes to another: an arc between the two. */
function drawHandovers(pen, place) {
  reigns.forEach((reign, index) => {
    const before = reigns.slice(0, index).findLast((earlier) => earlier.holders.length);
    const fresh = reign.holders.find((holder) => before && !before.holders.some((old) => old.lane === holder.lane && old.epoch === holder.epoch));
    const old = before?.holders[0];
    if (!fresh || !old || old.lane === fresh.lane || fresh.from !== reign.from || reign.until < view.from || before.until > view.until) return;
    if ((old.epoch ?? 0) > (fresh.epoch ?? 0)) return;
    const [x1, y1] = [xOf(before.until), place.rows[old.lane.index].middle];
    const [x2, y2] = [xOf(reign.from), place.rows[fresh.lane.index].middle];
    const bend = Math.max(10, (x2 - x1) * 0.5);
    pen.beginPath();
    pen.moveTo(x1, y1);
    pen.bezierCurveTo(x1 + bend, y1, x2 - bend, y2, x2 - 9, y2);
    pen.strokeStyle = colour(fresh.lane.hue);
    pen.lineWidth = 2.5;
    pen.setLineDash([7, 5]);
    pen.stroke();
    pen.setLineDash([]);
    pen.beginPath();
    pen.moveTo(x2 - 1, y2);
    pen.lineTo(x2 - 11, y2 - 6);
    pen.lineTo(x2 - 11, y2 + 6);
    pen.fillStyle = colour(fresh.lane.hue);
    pen.fill();
  });
}

/** Tints for views that are not who really runs. */
const TINTS = ["--hue1", "--hue4", "--hue5", "--hue3", "--hue6", "--hue7"];
const tintOf = (sight) => colour(sight.group === null ? "--calm" : sight.group === NEW ? "--faint" : TINTS[sight.group % TINTS.length]);

function drawLife(pen, place, lane) {
  const row = place.rows[lane.index];
  const thick = Math.min(20, row.height * 0.46);
  for (const sight of sights[lane.index] ?? []) {
    const part = seen(sight.from, sight.until);
    if (!part) continue;
    const tint = tintOf(sight);
    const high = Math.min(row.height * 0.5, sight.group === null ? 4 : sight.group === NEW ? 5 : 8);
    pen.fillStyle = tint;
    pen.globalAlpha = sight.group === null ? 1 : 0.6;
    pen.fillRect(part.left, row.middle - high / 2, part.right - part.left, high);
    pen.globalAlpha = 1;
    const text = `sees ${sight.seen}`;
    if (sight.group !== null && sight.group !== NEW && row.height > 44 && part.right - part.left > textWidth(pen, text) + 12) {
      words(pen, text, part.left + 8, row.middle + thick / 2 + 6, tint);
    }
  }
  for (const band of lane.bands) {
    const part = seen(band.from_us, band.until_us);
    if (!part) continue;
    const width = part.right - part.left;
    const top = row.middle - thick / 2;
    if (LEADS && (band.state === LEADS.state || band.state === LEADS.elected)) {
      // It may act; where it does, the band is filled below.
      pen.strokeStyle = colour(lane.hue);
      pen.lineWidth = 1.5;
      pen.strokeRect(part.left, top + 1, width, thick - 2);
    } else if (band.state === "down") {
      line(pen, part.left, row.middle, part.right, row.middle, colour("--bad"), 1.5, [1.5, 5]);
    } else if (band.state === "paused") {
      box(pen, part.left, top, width, thick, 3, colour("--sheet"));
      hatch(pen, part.left, top, width, thick, colour("--soft"), 5);
      pen.strokeStyle = colour("--soft");
      pen.strokeRect(part.left + 0.5, top + 0.5, width - 1, thick - 1);
    } else if (band.state === "up" && !sights[lane.index]?.length) {
      box(pen, part.left, row.middle - 3, width, 6, 3, colour("--calm"));
    }
  }
  for (const reign of reigns.filter((each) => each.holders.some((holder) => holder.lane === lane))) {
    const part = seen(reign.from, reign.until);
    if (part) box(pen, part.left, row.middle - thick / 2, part.right - part.left, thick, 3, colour(lane.hue));
  }
}

const busy = new Map();

/** What a lane receives in so many stretches when much is going on, the few highest peaks aside. */
function busiest(step) {
  if (!busy.has(step)) {
    const sums = data.strips.received.flatMap((got, lane) => {
      const all = got.map((frames, bin) => frames + data.strips.lost[lane][bin]);
      return Array.from({ length: Math.ceil(all.length / step) }, (_, bin) => all.slice(bin * step, (bin + 1) * step).reduce((one, other) => one + other, 0) / step);
    }).filter((sum) => sum > 0).sort((one, other) => one - other);
    busy.set(step, sums[Math.floor(sums.length * 0.95)] ?? 1);
  }
  return busy.get(step);
}

/** Frames that came in, and those that did not: grey and red bars at the foot of a lane. */
function drawStrip(pen, place, lane) {
  const row = place.rows[lane.index];
  if (row.height < 44 || lane.kind !== "node") return;
  const { width, received, lost } = data.strips;
  const [got, missed] = [received[lane.index], lost[lane.index]];
  const high = 13;
  const foot = row.top + row.height - 3;
  // So close the arrows themselves tell it.
  if (width > perPixel() * 16) return;
  const step = Math.max(1, Math.ceil((perPixel() * 3) / width));
  const most = busiest(step);
  for (let bin = Math.floor(view.from / width / step) * step; bin * width <= view.until; bin += step) {
    const part = seen(bin * width, (bin + step) * width);
    if (!part) continue;
    const sum = (bins) => bins.slice(Math.max(0, bin), bin + step).reduce((one, other) => one + other, 0) / step;
    const bars = [[sum(got), "--calm"], [sum(missed), "--bad"]];
    let y = foot;
    for (const [value, name] of bars) {
      const tall = Math.min(high, (value / most) * high);
      if (value > 0) {
        pen.fillStyle = colour(name);
        pen.fillRect(part.left, y - Math.max(1, tall), Math.max(0.6, part.right - part.left - (part.right - part.left > 3 ? 0.6 : 0)), Math.max(1, tall));
        y -= Math.max(1, tall);
      }
    }
  }
}

/** How far a wall clock is ahead, wherever that has become another matter. */
function drawClock(pen, place, lane, taken) {
  const row = place.rows[lane.index];
  if (row.height <= 44) return;
  let told = 0;
  let free = -Infinity;
  for (const [at, ahead] of lane.clock) {
    const x = xOf(at);
    if (Math.abs(ahead - told) < 50e3 || x < free) continue;
    [told, free] = [ahead, x + 130];
    const text = `◷ ${ahead > 0 ? "+" : ""}${span(ahead)}`;
    if (x < GUTTER - 1 || x > view.width || !claim(taken, x, x + textWidth(pen, text) + 8)) continue;
    pen.font = BOLD;
    words(pen, text, x + 3, row.middle - Math.min(20, row.height * 0.46) / 2 - 8, colour("--warn"));
    pen.font = FONT;
    targets.push({ type: "clock", item: { at, lane, ahead }, box: [x, row.top, textWidth(pen, text) + 6, row.middle - row.top - 8] });
  }
}

/** Takes a place on a line if nobody has it. */
function claim(taken, from, until) {
  if (taken.some(([left, right]) => from < right && until > left)) return false;
  taken.push([from, until]);
  return true;
}

const forfeited = (mark) => (mark.kind === LEADS?.act ? /giving up (\d+)/.exec(mark.text)?.[1] : undefined);

/** What stands beside a sign. */
function labelOf(mark) {
  // The lanes of programs have the fault itself there.
  if (programs || (mark.kind === "boot" && mark.at === 0)) return "";
  const lost = forfeited(mark);
  if (lost) return `gives up ${count(lost)}`;
  if (mark.kind === "boot") return nodes[mark.lane].bands[0]?.from_us < mark.at ? "back" : "joins";
  if (mark.kind === "trouble") return legend.troubles.find(([word]) => mark.text.includes(word))?.[1] ?? "trouble";
  if (mark.kind === LEADS?.election) return mark.text.replace("promotes itself, ", "promoted, ");
  return SIGNS[mark.kind].label ?? "";
}

function drawMarks(pen, place) {
  const first = below(markTimes, view.from - perPixel() * 8);
  const last = below(markTimes, view.until + perPixel() * 8);
  const signs = lanes.map(() => []);
  const labels = lanes.map(() => []);
  const lower = lanes.map(() => []);
  lanes.forEach((lane) => drawClock(pen, place, lane, labels[lane.index]));
  const ranked = [];
  const dense = last - first > plotWidth() * 2;
  for (let index = first; index < last; index += 1) {
    const mark = marks[index];
    const look = SIGNS[mark.kind];
    if (view.hidden.has(look.group)) continue;
    const isPlain = mark.kind === LEADS?.act && !forfeited(mark);
    if (isPlain) {
      const row = place.rows[mark.lane];
      const half = Math.min(20, row.height * 0.46) / 2;
      const x = xOf(mark.at);
      if (x < GUTTER) continue;
      pen.globalAlpha = dense ? 0.35 : 0.6;
      line(pen, x, row.middle - half + 3, x, row.middle + half - 3, colour("--sheet"), 1);
      pen.globalAlpha = 1;
      targets.push({ type: "mark", item: mark, box: [x - 2, row.middle - half, 4, half * 2] });
    } else {
      ranked.push([look.rank + (view.found.has(mark) ? 20 : 0), index]);
    }
  }
  ranked.sort((one, other) => other[0] - one[0] || one[1] - other[1]);
  for (const [rank, index] of ranked) {
    const mark = marks[index];
    const row = place.rows[mark.lane];
    let x = xOf(mark.at);
    if (x < GUTTER - 2 || x > view.width - MARGIN + 8) continue;
    const look = forfeited(mark) ? { shape: "diamond", colour: "--warn" } : SIGNS[mark.kind];
    const isMinor = rank < 5 || (mark.kind === "boot" && mark.at === 0);
    const size = Math.min(isMinor ? 4.5 : 7, row.height / 4);
    // What matters stands beside what has its place; the rest waits until there is room.
    const shift = (rank >= 7 ? [0, 15, 30] : [0]).find((by) => claim(signs[mark.lane], x + by - size - 0.5, x + by + size + 0.5));
    if (shift === undefined) continue;
    x += shift;
    if (mark.by !== undefined && ranked.length < plotWidth() / 4) {
      const from = place.rows[mark.by].middle;
      line(pen, x, from + Math.sign(row.middle - from) * 8, x, row.middle, colour(look.colour), 1, [2, 2]);
    }
    sign(pen, look, x, row.middle, size);
    if (view.found.has(mark)) {
      pen.beginPath();
      pen.arc(x, row.middle, size + 5, 0, Math.PI * 2);
      pen.strokeStyle = colour("--accent");
      pen.lineWidth = 2;
      pen.stroke();
    }
    targets.push({ type: "mark", item: mark, box: [x - size - 2, row.middle - size - 2, size * 2 + 4, size * 2 + 4] });
    const text = labelOf(mark);
    pen.font = BOLD;
    const wide = textWidth(pen, text);
    const above = [labels, lower].findIndex((taken) => text && row.height > 44 && x + wide < view.width - 4 && claim(taken[mark.lane], x - size, x + wide + 10));
    const away = Math.min(20, row.height * 0.46) / 2 + 8;
    if (above >= 0) words(pen, text, x - size, row.middle + (above === 0 ? -away : away), colour(look.colour));
    pen.font = FONT;
  }
}

/** When each expectation was decided. */
function drawChecks(pen, place) {
  const y = place.checkTop + CHECK_ROW / 2;
  const taken = [];
  const sorted = [...data.expectations].sort((one, other) => Number(one.held) - Number(other.held));
  for (const check of sorted) {
    const x = xOf(check.at);
    if (x < GUTTER || x > view.width - MARGIN + 8) continue;
    if (claim(taken, x - 4, x + 4)) sign(pen, { shape: check.held ? "diamond" : "cross", colour: check.held ? "--good" : "--bad" }, x, y, check.held ? 4.5 : 7);
    targets.push({ type: "check", item: check, box: [x - 6, y - 9, 12, 18] });
  }
}

/** The moment at which an invariant broke, through everything. */
function drawViolation(pen, place) {
  const broken = data.violation;
  if (!broken || broken.at_us < view.from || broken.at_us > view.until) return;
  const x = xOf(broken.at_us);
  line(pen, x, place.reignTop, x, place.axisTop, colour("--bad"), 2);
  for (const name of broken.nodes) {
    const lane = lanes.findIndex((candidate) => candidate.name === name || candidate.id === name);
    if (lane >= 0) {
      pen.beginPath();
      pen.arc(x, place.rows[lane].middle, Math.min(13, place.tall / 2), 0, Math.PI * 2);
      pen.strokeStyle = colour("--bad");
      pen.lineWidth = 2.5;
      pen.stroke();
    }
  }
  pen.font = BOLD;
  const text = `✗ ${broken.oracle}`;
  const wide = textWidth(pen, text) + 14;
  const left = x + wide > view.width - 4 ? x - wide : x;
  const top = place.rows[0].top;
  box(pen, left, top, wide, 18, 3, colour("--bad"));
  pen.fillStyle = colour("--sheet");
  pen.fillText(text, left + 7, top + 9);
  pen.font = FONT;
  targets.push({ type: "violation", item: broken, box: [Math.min(left, x - 4), top, wide + 4, 18] });
}
