// Which part of the run is seen, and what of it. The address of the page says so too, so that a moment can be shared.

/** Pixels left of the time axis, for names, and right of it. */
const GUTTER = 124;
const MARGIN = 18;
/** The shortest stretch of time that can be looked at, in microseconds. */
const SHORTEST = 200;

const view = { from: 0, until: end, width: 1000, hidden: new Set(), hover: null, pinned: null, found: new Set() };
const painters = [];
let painting = false;

/** Everything is drawn anew with the next frame. */
function repaint() {
  if (painting) return;
  painting = true;
  requestAnimationFrame(() => {
    painting = false;
    painters.forEach((paint) => paint());
  });
}

const plotWidth = () => Math.max(50, view.width - GUTTER - MARGIN);
const xOf = (at) => GUTTER + ((at - view.from) / (view.until - view.from)) * plotWidth();
const atOf = (x) => view.from + ((x - GUTTER) / plotWidth()) * (view.until - view.from);
const perPixel = () => (view.until - view.from) / plotWidth();

/** Looks at a stretch of time, as far as there is one. */
function look(from, until) {
  const length = Math.min(end, Math.max(SHORTEST, until - from));
  const middle = (from + until) / 2;
  view.from = Math.min(Math.max(0, middle - length / 2), end - length);
  view.until = view.from + length;
  remember();
  repaint();
}

/** Zooms by a factor around a moment that stays where it is. */
function zoom(factor, around = (view.from + view.until) / 2) {
  const length = Math.min(end, Math.max(SHORTEST, (view.until - view.from) * factor));
  const share = (around - view.from) / (view.until - view.from);
  look(around - share * length, around + (1 - share) * length);
}

/** Brings a moment into sight, close enough to tell it from its neighbours. */
function goTo(at, length = Math.min(view.until - view.from, end / 12)) {
  look(at - length / 2, at + length / 2);
}

let remembering = 0;

/** Puts the stretch into the address, once it has come to rest. */
function remember() {
  clearTimeout(remembering);
  remembering = setTimeout(() => history.replaceState(null, "", address()), 150);
}

/** The address of what is seen now: seconds from, and to. */
function address() {
  const seconds = (us) => String(Number((us / 1e6).toFixed(6)));
  const isAll = view.from <= 0 && view.until >= end;
  return isAll ? location.href.split("#")[0] : `#t=${seconds(view.from)}..${seconds(view.until)}`;
}

/** Reads the address: `#t=FROM..TO`, or `#t=MOMENT`, in seconds. */
function recall() {
  const match = /^#t=([\d.]+?)(?:\.\.([\d.]+))?$/.exec(location.hash);
  if (!match) return false;
  const [from, until] = [Number(match[1]) * 1e6, Number(match[2]) * 1e6];
  if (Number.isNaN(until)) goTo(from, Math.min(end, 4e6));
  else look(from, until);
  return true;
}
