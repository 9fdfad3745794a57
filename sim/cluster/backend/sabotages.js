// The table of guards: how many seeds it takes until the lack of each is noticed, on a scale of tens.

const { guards, seeds_max: seedsMax } = data;
const scale = (seeds) => (Math.log10(Math.max(1, seeds)) / Math.log10(seedsMax)) * 100;
const median = (caught) => [...caught.seeds].map((seeds) => seeds ?? Infinity).sort((one, other) => one - other)[caught.seeds.length >> 1] ?? Infinity;
/** What is hardest to notice comes first, what cannot be noticed last. */
const rank = (caught) => (caught.uncaught ? -1 : Math.min(median(caught), seedsMax * 10));
const nameOf = (failure) => (typeof failure === "string" ? failure.replaceAll("_", " ") : failure.invariant);
const isMissed = (caught) => !caught.uncaught && caught.seeds.some((seeds) => seeds === null);
const missed = guards.filter(isMissed).length;

function guardRow(caught) {
  const middle = median(caught);
  const dots = caught.seeds.filter((seeds) => seeds !== null).map((seeds) => make("i", { style: `left:${scale(seeds)}%`, title: many(seeds, "seed") }));
  const by = [...new Set(caught.by.map(nameOf))].join(", ");
  return make("tr", { class: isMissed(caught) ? "bad" : null },
    make("th", {}, caught.guard),
    make("td", { class: "dots" }, make("div", {}, dots, middle === Infinity ? null : make("b", { style: `left:${scale(middle)}%` }))),
    make("td", { class: "number" }, middle === Infinity ? "–" : count(middle)),
    make("td", {}, caught.uncaught ?? (by || "nobody")),
    make("td", { class: "number" }, caught.smallest ? `${many(caught.smallest[0], "step")}, ${many(caught.smallest[1], "host")}` : ""));
}

const ticks = [1, 10, 100, 1000].filter((seeds) => seeds <= seedsMax);
document.body.append(make("main", {},
  make("header", {},
    make("span", { class: missed ? "verdict bad" : "verdict" }, missed ? `✗ ${count(missed)} NOT NOTICED` : "✓ EVERY LACK NOTICED"),
    make("h1", {}, "sabotages"), make("div", { class: "tools" }, themeSwitch()),
    make("p", { class: "about" }, `${many(guards.length, "guard")} of the protocol, each turned off in turn: after how many seeds a drill notices. A dot is one start, the line their median.`)),
  make("table", { class: "guards" },
    make("thead", {}, make("tr", {}, make("th", {}, "guard"), make("th", { class: "dots" }, make("div", {}, ticks.map((seeds) => make("span", { style: `left:${scale(seeds)}%` }, count(seeds))))), make("th", { class: "number" }, "median"), make("th", {}, "noticed by"), make("th", { class: "number" }, "smallest drill"))),
    make("tbody", {}, [...guards].sort((one, other) => rank(other) - rank(one)).map(guardRow)))));
