// What both kinds of pages share: the data, small helpers for the document, words for numbers, and the theme.

const data = JSON.parse(document.getElementById("data").textContent);

/** An element with attributes and children; a function as an attribute listens. */
function make(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name, value);
    else if (value !== null && value !== undefined && value !== false) element.setAttribute(name, value === true ? "" : value);
  }
  element.append(...children.flat().filter((child) => child !== null && child !== undefined));
  return element;
}

const whole = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });

/** A count with thousands set apart. */
const count = (number) => whole.format(number);

/** One or many of something. */
const many = (number, one, others = `${one}s`) => `${count(number)} ${number === 1 ? one : others}`;

/** A length of time in the unit that suits it, from microseconds. */
function span(us) {
  const size = Math.abs(us);
  const sign = us < 0 ? "−" : "";
  const short = (value, digits) => String(Number(value.toFixed(digits)));
  if (size < 1e3) return `${sign}${short(size, 0)} µs`;
  if (size < 1e6) return `${sign}${short(size / 1e3, size < 1e4 ? 2 : 1)} ms`;
  if (size < 120e6) return `${sign}${short(size / 1e6, size < 10e6 ? 2 : 1)} s`;
  if (size < 7200e6) return `${sign}${short(size / 60e6, 1)} min`;
  if (size < 172800e6) return `${sign}${short(size / 3600e6, 1)} h`;
  return `${sign}${short(size / 86400e6, 1)} d`;
}

/** A moment of the run: seconds with as many digits as `grain` (microseconds) needs. */
function moment(us, grain = 1e3) {
  const digits = Math.min(6, Math.max(0, 6 - Math.floor(Math.log10(Math.max(1, grain)))));
  // Cut off, as in the text of a run.
  const unit = 10 ** (6 - digits);
  return `${((Math.floor((us + 0.5) / unit) * unit) / 1e6).toFixed(digits)} s`;
}

/** A moment of a long run as hours, minutes and seconds, with no more of them than `grain` needs. */
function hours(us, grain) {
  const two = (number) => String(Math.floor(number)).padStart(2, "0");
  const seconds = grain < 60e6 ? `:${two((us / 1e6) % 60)}${grain < 1e6 ? (us / 1e6 % 1).toFixed(Math.min(6, 6 - Math.floor(Math.log10(grain)))).slice(1) : ""}` : "";
  return `${Math.floor(us / 3600e6)}:${two((us / 60e6) % 60)}${seconds}`;
}

/** Bytes in a unit that suits them. */
function size(bytes) {
  if (bytes < 1e3) return `${bytes} B`;
  if (bytes < 1e6) return `${(bytes / 1e3).toFixed(1)} kB`;
  if (bytes < 1e9) return `${(bytes / 1e6).toFixed(1)} MB`;
  return `${(bytes / 1e9).toFixed(1)} GB`;
}

/** The writes and the read that a check of a visit has compared, with their answers. */
function exchangeList(exchanges) {
  if (!exchanges?.length) return null;

  const rows = ({ role, request, answer }) => [make("dt", {}, role), make("dd", {}, request), make("dt", {}, "answer"), make("dd", {}, answer)];
  return make("dl", { class: "exchanges" }, exchanges.flatMap(rows));
}

/** The two requests of a race side by side, and its result beside those of the serial orders. */
function raceTable(race) {
  if (!race) return null;

  const sides = ["A", "B"];
  const heading = make("tr", {}, sides.map((side, index) => make("th", {}, `${side}: ${race.requests[index]}`)));
  const cell = (step) => make("td", { class: step.is_stale && "stale" }, step.text, step.is_stale ? make("strong", {}, " ← goes stale") : null);
  const row = (step) => make("tr", {}, sides.map((side) => (side === step.side ? cell(step) : make("td"))));
  const results = race.results.flatMap(({ order, outcome }) => [make("dt", {}, order), make("dd", {}, outcome)]);

  return make("div", {}, make("table", { class: "race" }, heading, race.steps.map(row)), make("dl", { class: "exchanges" }, results));
}

/** A failure: the first clause of its headline as a heading, and the circumstances below it. */
function statement(headline) {
  // A semicolon in a quoted command or message does not end the clause.
  const [first] = headline.match(/^(?:`[^`]*`|"[^"]*"|\[[^\]]*\]|(?!; )[^\n])*/);
  const rest = headline.slice(first.length).replace(/^(; |\n)/, "");
  // Two facts that contradict each other only make sense together.
  if (!rest || (rest.includes(", but ") && !headline.includes("\n"))) return [make("h2", {}, headline)];
  return [make("h2", {}, first), make("p", { class: "one" }, rest)];
}

/** The switch between light and dark; until it is used, the page follows the system. Who draws listens for changes. */
function themeSwitch(changed = () => {}) {
  const isDark = () => {
    const chosen = document.documentElement.dataset.theme;
    return chosen ? chosen === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
  };
  const toggle = () => {
    document.documentElement.dataset.theme = isDark() ? "light" : "dark";
  };
  new MutationObserver(changed).observe(document.documentElement, { attributeFilter: ["data-theme"] });
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", changed);
  return make("button", { id: "theme", title: "Light or dark (T)", "aria-label": "Switch between light and dark", click: toggle }, "◐");
}
