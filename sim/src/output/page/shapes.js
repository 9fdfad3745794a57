// Colours, texts and signs on a canvas. A sign says by its shape what its colour says as well.

const colours = new Map();
const probe = make("i", { hidden: true });

/** A colour of the style sheet as the canvas takes it. */
function colour(name) {
  if (!colours.has(name)) {
    if (!probe.isConnected) document.body.append(probe);
    probe.style.color = `var(${name})`;
    colours.set(name, getComputedStyle(probe).color);
  }
  return colours.get(name);
}

const FONT = "11px system-ui, -apple-system, 'Segoe UI', Roboto, 'Noto Sans', 'Liberation Sans', sans-serif";
const BOLD = `600 ${FONT}`;

/** Sizes a canvas for the screen and gives back its context, wiped. */
function surface(canvas, height) {
  const scale = devicePixelRatio || 1;
  const width = canvas.clientWidth;
  if (canvas.width !== Math.round(width * scale) || canvas.height !== Math.round(height * scale)) {
    canvas.width = Math.round(width * scale);
    canvas.height = Math.round(height * scale);
    canvas.style.height = `${height}px`;
  }
  const pen = canvas.getContext("2d");
  pen.setTransform(scale, 0, 0, scale, 0, 0);
  pen.clearRect(0, 0, width, height);
  pen.font = FONT;
  pen.textBaseline = "middle";
  pen.lineJoin = "round";
  return pen;
}

const widths = new Map();

/** How wide a text is, in pixels. */
function textWidth(pen, text) {
  const key = pen.font + text;
  if (!widths.has(key)) widths.set(key, pen.measureText(text).width);
  return widths.get(key);
}

/** As much of a text as fits; nothing when that says nothing. */
function fitted(pen, text, width) {
  if (textWidth(pen, text) <= width) return text;
  const letters = Math.floor((text.length * width) / textWidth(pen, text)) - 1;
  return letters < 4 ? "" : `${text.slice(0, letters)}…`;
}

/** A text on a halo, readable on whatever is behind it. */
function words(pen, text, x, y, ink) {
  pen.strokeStyle = colour("--sheet");
  pen.lineWidth = 4;
  pen.strokeText(text, x, y);
  pen.fillStyle = ink;
  pen.fillText(text, x, y);
}

function box(pen, x, y, width, height, radius, fill) {
  pen.beginPath();
  pen.roundRect(x, y, width, height, Math.min(radius, width / 2, height / 2));
  pen.fillStyle = fill;
  pen.fill();
}

function line(pen, x1, y1, x2, y2, stroke, width = 1, dash = []) {
  pen.beginPath();
  pen.moveTo(x1, y1);
  pen.lineTo(x2, y2);
  pen.strokeStyle = stroke;
  pen.lineWidth = width;
  pen.setLineDash(dash);
  pen.stroke();
  pen.setLineDash([]);
}

/** Slanted lines in a box: something is missing here. */
function hatch(pen, x, y, width, height, stroke, gap = 6) {
  pen.save();
  pen.beginPath();
  pen.rect(x, y, width, height);
  pen.clip();
  pen.beginPath();
  for (let at = x - height - ((x - height) % gap); at < x + width; at += gap) {
    pen.moveTo(at, y + height);
    pen.lineTo(at + height, y);
  }
  pen.strokeStyle = stroke;
  pen.lineWidth = 1;
  pen.stroke();
  pen.restore();
}

/** What each kind of mark looks like. `rank` decides who is drawn where two want one place. */
const SIGNS = {
  down: { rank: 9, shape: "cross", colour: "--bad", group: "life", label: "down" },
  left: { rank: 8, shape: "cross", colour: "--soft", group: "life", label: "left" },
  boot: { rank: 8, shape: "ring", colour: "--good", group: "life", label: "back" },
  event: { rank: 3, shape: "dot", colour: "--accent", group: "events" },
  ...legend.signs,
};

/** Draws a sign around a point, on a halo that keeps it apart from what is behind. */
function sign(pen, { shape, colour: name }, x, y, size) {
  const ink = colour(name);
  const paper = colour("--sheet");
  const path = (points) => {
    pen.beginPath();
    points.forEach(([dx, dy], index) => pen[index ? "lineTo" : "moveTo"](x + dx * size, y + dy * size));
  };
  const disc = (fill, radius = size) => {
    pen.beginPath();
    pen.arc(x, y, radius, 0, Math.PI * 2);
    pen.fillStyle = fill;
    pen.fill();
  };
  const strokes = (lines, stroke = paper) => {
    pen.beginPath();
    lines.forEach(([x1, y1, x2, y2]) => {
      pen.moveTo(x + x1 * size, y + y1 * size);
      pen.lineTo(x + x2 * size, y + y2 * size);
    });
    pen.strokeStyle = stroke;
    pen.lineWidth = Math.max(1.3, size / 4);
    pen.lineCap = "round";
    pen.stroke();
    pen.lineCap = "butt";
  };
  const solid = (points) => {
    path(points);
    pen.closePath();
    pen.strokeStyle = paper;
    pen.lineWidth = 3;
    pen.stroke();
    pen.fillStyle = ink;
    pen.fill();
  };
  const letter = (text) => {
    disc(paper, size + 1.5);
    disc(ink);
    pen.fillStyle = paper;
    pen.font = `700 ${Math.round(size * 1.6)}px system-ui, sans-serif`;
    pen.textAlign = "center";
    pen.fillText(text, x, y + 0.5);
    pen.textAlign = "left";
    pen.font = FONT;
  };
  const shapes = {
    cross: () => { disc(paper, size + 1.5); disc(ink); strokes([[-0.42, -0.42, 0.42, 0.42], [-0.42, 0.42, 0.42, -0.42]]); },
    ring: () => { disc(paper, size + 1.5); disc(ink); disc(paper, size * 0.5); },
    up: () => solid([[0, -1.15], [1.05, 0.8], [-1.05, 0.8]]),
    fall: () => solid([[0, 1.15], [1.05, -0.8], [-1.05, -0.8]]),
    diamond: () => solid([[0, -1], [1, 0], [0, 1], [-1, 0]]),
    square: () => solid([[-0.7, -0.7], [0.7, -0.7], [0.7, 0.7], [-0.7, 0.7]]),
    open: () => { path([[-0.7, -0.7], [0.7, -0.7], [0.7, 0.7], [-0.7, 0.7]]); pen.closePath(); pen.fillStyle = paper; pen.fill(); pen.strokeStyle = ink; pen.lineWidth = 1.3; pen.stroke(); },
    alert: () => letter("!"),
    question: () => letter("?"),
    plus: () => { disc(paper, size + 1.5); disc(ink); strokes([[-0.5, 0, 0.5, 0], [0, -0.5, 0, 0.5]]); },
    minus: () => { disc(paper, size + 1.5); disc(ink); strokes([[-0.5, 0, 0.5, 0]]); },
    turn: () => letter("↻"),
    dots: () => { disc(paper, size + 1.5); disc(ink); strokes([[-0.5, 0, -0.5, 0], [0, 0, 0, 0], [0.5, 0, 0.5, 0]]); },
    dot: () => { disc(paper, size * 0.7 + 1); disc(ink, size * 0.7); },
    tick: () => strokes([[0, -1, 0, 1]], ink),
  };
  shapes[shape]();
}
