// The page of a campaign: what the system survived, the findings, the checks, and the coverage.

const { report, survival, promises, findings, endless, goals, folder, program, conclusion, held, system, caveats } = data;
const played = report.totals.seeds;
const failing = report.failures.reduce((sum, failed) => sum + failed.seeds.length, 0);

/** The name of a cause. */
const causeOf = (failure) => (typeof failure === "string" ? failure.replaceAll("_", " ") : failure.invariant);

/** A bar as long as its share, with a number behind it; a second share stands inside the first. */
function bar(share, inner = null, ink = "--accent") {
  const part = (value, name) => make("i", { style: `width:${Math.max(value > 0 ? 0.6 : 0, value * 100)}%;background:var(${name})` });
  return make("span", { class: "meter" }, part(share, inner === null ? ink : "--calm"), inner === null ? null : part(inner, ink));
}

/** Every seed in a row; those that failed stand out. */
function seedRow() {
  const { from } = report.seeds;
  // Without an end, the row is as long as the shards have come.
  const reached = from + Math.ceil(played / report.shards.length) * report.shards[0].of;
  const to = endless ? Math.max(reached, ...report.failures.map((failed) => failed.seeds.at(-1) + 1)) : report.seeds.to;
  const ticks = findings.flatMap(({ failed }, index) => failed.seeds.map((seed) =>
    make("i", { style: `left:${((seed - from) / Math.max(1, to - from)) * 100}%;background:var(--hue${(index * 3 + 1) % 8})`, title: `seed ${seed}: ${causeOf(failed.failure)}` })));
  const share = report.complete ? 100 : (played / Math.max(1, to - from)) * 100;
  return make("div", { class: "seeds" }, make("div", { class: "row" }, make("b", { style: `width:${share}%`, title: many(played, "seed") }), ticks), make("small", {}, `seed ${from}`), make("small", {}, `${to - 1}`));
}

function failureCard({ failed, headline, needs, is_repeated: isRepeated }, index) {
  const { found } = failed;
  const name = make("h3", {}, make("i", { class: "key", style: `background:var(--hue${(index * 3 + 1) % 8})` }), causeOf(failed.failure), make("small", {}, many(failed.seeds.length, "seed")));
  const seeds = failed.seeds.slice(0, 14).join(", ") + (failed.seeds.length > 14 ? " …" : "");
  const files = [...new Set(Object.values(failed.files ?? {}))].map((file) => make("p", {}, "in the corpus: ", make("code", {}, file)));
  if (!found) return make("section", { class: "broken" }, name, files, make("small", {}, `seeds ${seeds}`));
  const path = `${folder}/${found.name}.toml`;
  const size = ([before, after], thing) => many(before, thing) + (after < before ? ` shrunk to ${after}` : "");
  const guard = report.sabotage ? ` --sabotage ${report.sabotage}` : "";
  const evidence = [statement(headline), exchangeList(found.exchanges), raceTable(found.race)].flat();
  const folded = make("details", {}, make("summary", {}, "The same failure after other faults"), isRepeated ? evidence : null);
  return make("section", { class: "broken", id: `cell-${found.seed}` }, name, isRepeated ? folded : evidence, needs ? make("p", {}, `Needs: ${needs}`) : null,
    failed.identity ? make("p", {}, make("small", {}, failed.identity)) : null,
    make("small", {}, `at ${moment(found.at_us)} of seed ${found.seed} · ${size(found.steps, "step")}, ${size(found.hosts, "host")} · ${found.source ? `${found.source} · ` : ""}seeds ${seeds}`),
    files, make("details", {}, make("summary", {}, found.cut_short ? "The drill (shrinking did not finish)" : "The shrunk drill"), make("pre", {}, found.scenario)),
    make("p", { class: "again" }, make("code", {}, `${program} report ${path}${guard}`)));
}

/** Services against situations. A failing cell links to its drill. */
function survivalTable() {
  if (!survival) return null;

  const marks = { survived: "✓ ", failed: "✗ ", known: "", reported: "", partly_tried: "", not_judged: "", not_tried: "" };
  const cell = (entry, colspan = null) => {
    if (!entry) return make("td", { title: "does not apply to this service" }, "–");
    const text = marks[entry.standing] + entry.text;
    const content = entry.seed ? make("a", { href: `#cell-${entry.seed}` }, text) : text;
    return make("td", { class: entry.is_slow ? "known" : entry.standing, title: entry.why_not_tried ?? entry.points, colspan }, content);
  };
  const row = (name, about, cells) => make("tr", {}, make("th", { scope: "row" }, name, about ? make("small", {}, about) : null), cells);

  const table = make("table", {},
    make("thead", {}, make("tr", {}, ["situation", ...survival.services].map((name) => make("th", { scope: "col" }, name)))),
    make("tbody", {}, survival.rows.map(({ situation, about, entries }) => row(situation, about, entries.map((entry) => cell(entry))))),
    make("tfoot", {}, row("mixed faults", "One situation comes among several faults of other kinds.", cell(survival.mixed, survival.services.length))));

  return make("section", { class: "cover", id: "survival" },
    make("h2", {}, "What the system survived", make("small", {}, "numbers count drills; – means that a situation does not apply")),
    make("div", { class: "sides" }, make("div", { class: "grid" }, table),
      make("div", { class: "remarks" }, survival.failures.filter(hasNoCard).map(failingCell), survival.notes.map((note) => make("p", { class: "about" }, note)))));
}

/** The documented promises, each with its slowest time beside its deadline. */
function promiseTable() {
  if (!promises) return null;

  const marks = { kept: "✓ ", broken: "✗ ", failed: "✗ " };
  const withCode = (text) => text.split("`").map((part, index) => (index % 2 ? make("code", {}, part) : part));
  const row = ({ name, claim, source, standing, result, needs, excluded, slowest, deadline }) => make("tr", {},
    make("th", { scope: "row", title: source }, make("b", {}, name), " ", withCode(claim)),
    make("td", { class: standing }, (marks[standing] ?? "") + result),
    needs ? make("td", { colspan: 3 }, needs) : [make("td", {}, excluded), make("td", {}, slowest), make("td", {}, deadline)]);
  const isBad = ({ standing }) => standing === "broken" || standing === "failed";
  const brokenFirst = [...promises.rows].sort((one, other) => isBad(other) - isBad(one));

  return make("section", { class: "cover", id: "promises" },
    make("h2", {}, "Promises", make("small", {}, `${promises.summary}; the slowest time is the one closest to its own deadline`)),
    make("table", {},
      make("thead", {}, make("tr", {}, ["promise", "drills", "excluded", "slowest", "deadline"].map((name) => make("th", { scope: "col" }, name)))),
      make("tbody", {}, brokenFirst.map(row))));
}

/** The cell of a finding links to the card of that finding. */
const hasNoCard = ({ seed }) => !findings.some(({ failed }) => String(failed.found?.seed) === seed);

function failingCell({ name, seed, headline, command, scenario }) {
  return make("div", { class: "cell", id: `cell-${seed}` }, make("h3", {}, name), make("p", {}, headline),
    command ? make("code", {}, command) : null,
    scenario ? make("details", {}, make("summary", {}, `The drill of seed ${seed}`), make("pre", {}, scenario)) : null);
}

/** Bars by name, the most frequent first; what never happened is folded away. */
function coverage(title, about, counts, inner = null) {
  const all = Object.entries(counts).sort((one, other) => other[1] - one[1] || one[0].localeCompare(other[0]));
  if (all.length === 0) return null;
  const reached = all.filter(([, drills]) => drills > 0);
  const never = all.filter(([, drills]) => drills === 0).map(([name]) => name);
  const row = ([name, drills]) => make("li", {}, make("span", {}, name), bar(drills / played, inner && inner[name] / played), make("b", {}, count(drills)));
  return make("section", { class: "cover" }, make("h2", {}, title, make("small", {}, about)), make("ul", {}, reached.map(row)),
    never.length ? make("details", { class: "never" }, make("summary", {}, `${count(never.length)} more did not occur in any drill`), never.join(", ")) : null);
}

/** Which verb came close upon which: rows are first, columns second. */
function pairs() {
  const entries = Object.entries(report.coverage.pairs).map(([pair, drills]) => [...pair.split(", "), drills]);
  if (entries.length === 0) return null;
  const verbs = [...new Set(entries.flatMap(([first, second]) => [first, second]))].sort();
  const most = Math.max(...entries.map(([, , drills]) => drills));
  const drillsOf = new Map(entries.map(([first, second, drills]) => [`${first}, ${second}`, drills]));
  const cell = (first, second) => {
    const drills = drillsOf.get(`${first}, ${second}`) ?? 0;
    const strength = drills ? 12 + 88 * Math.sqrt(drills / most) : 0;
    return make("td", { style: `background:color-mix(in oklab, var(--accent) ${strength.toFixed(0)}%, var(--paper))`, title: `${second} shortly after ${first}: ${many(drills, "drill")}` });
  };
  return make("section", { class: "cover pairs" }, make("h2", {}, "Faults in quick succession", make("small", {}, "the row is the first fault, and the column the second")),
    make("table", {}, make("thead", {}, make("tr", {}, make("th"), verbs.map((verb) => make("th", {}, make("span", {}, verb))))),
      make("tbody", {}, verbs.map((first) => make("tr", {}, make("th", {}, first), verbs.map((second) => cell(first, second)))))));
}

function goalList() {
  if (goals.length === 0) return null;
  // A few seeds cannot reach everything, and are not asked to.
  const sorted = [...goals].sort((one, other) => one[1] - other[1]);
  const isMissed = (name) => report.missed.includes(name);
  return make("section", { class: "cover" }, make("h2", {}, "Goals", make("small", {}, "each must be reached by at least one drill")),
    make("ul", { class: "goals" }, sorted.map(([name, drills]) =>
      make("li", { class: isMissed(name) ? "bad" : drills ? null : "open" }, make("em", {}, drills ? "✓" : isMissed(name) ? "✗" : "·"), make("span", {}, name), make("b", {}, count(drills))))));
}

/** The checks and assertions under their own names: what broke first, then what was never reached. */
function properties() {
  const rank = ([, { held, broken }]) => (broken ? 0 : held ? 2 : 1);
  const all = Object.entries(report.basis.properties ?? {}).sort((one, other) => rank(one) - rank(other));
  if (all.length === 0) return null;
  const row = ([name, { held, broken }]) => make("li", { class: broken ? "bad" : held ? null : "open" }, make("em", {}, broken ? "✗" : held ? "✓" : "·"),
    make("span", {}, name), make("b", {}, broken ? `broken in ${count(broken)}` : held ? `held in ${count(held)}` : "never reached"));
  return make("section", { class: "cover", id: "properties" }, make("h2", {}, "Properties", make("small", {}, "checks and assertions, with the number of drills")),
    make("ul", { class: "goals" }, all.map(row)));
}

/** Who handled most for the size of its drill, and how all were spread. */
function busiest() {
  if (report.busiest.length === 0) return null;
  const tenths = Object.entries(report.pace).map(([at, seeds]) => [Number(at), seeds]);
  const last = Math.min(40, Math.max(1, ...tenths.map(([at]) => at)));
  const bins = Array.from({ length: last + 1 }, (_, at) => tenths.filter(([other]) => Math.min(other, last) === at).reduce((sum, [, seeds]) => sum + seeds, 0));
  const most = Math.max(1, ...bins);
  const top = Math.max(1, ...report.busiest.map((busy) => busy.tenths));
  return make("section", { class: "cover" }, make("h2", {}, "Busiest seeds", make("small", {}, "events relative to an idle cluster of the same size")),
    make("div", { class: "spread" }, bins.map((seeds, at) => make("i", { style: `height:${(seeds / most) * 100}%`, title: `${(at / 10).toFixed(1)} times the expected: ${many(seeds, "seed")}` }))),
    make("div", { class: "ends" }, make("small", {}, "0 ×"), make("small", {}, `${(last / 10).toFixed(1)} ×${last === 40 ? " and more" : ""}`)),
    make("ul", {}, report.busiest.map((busy) => make("li", {}, make("span", {}, `seed ${busy.seed}, ${busy.venue}`), bar(busy.tenths / top), make("b", {}, `${(busy.tenths / 10).toFixed(1)} ×`)))));
}

const kinds = findings.length;
const passed = conclusion.exit_code === 0;
const label = `${passed ? "✓" : "✗"} ${conclusion.verdict_label}${kinds ? `: ${many(kinds, "cause").toUpperCase()}` : ""}`;
const facts = [["system", system], ["seeds", count(played)], ["simulated", span(report.totals.simulated_us)], ["events", count(report.totals.events)],
  ...Object.entries(report.backend === "cluster" ? report.venues : {}).map(([venue, seeds]) => [venue, count(seeds)]), ...(report.sabotage ? [["guard off", report.sabotage]] : []),
  ...(report.complete || endless ? [] : [["stopped", "before all seeds were played"]])];
document.body.append(make("main", {},
  make("header", {},
    make("span", { class: passed ? "verdict" : "verdict bad" }, label),
    make("h1", {}, `fuzz ${report.profile}`),
    make("div", { class: "tools" }, themeSwitch()),
    make("p", { class: "about" }, kinds ? `${many(failing, "seed")} of ${count(played)} failed.` : passed ? `${many(played, "drill")} drawn from seeds: ${held}.` : "Nothing failed, but not every check ran.")),
  make("div", { class: "facts" }, facts.map(([name, value]) => make("span", {}, `${name} `, make("b", {}, value)))),
  caveats.map((caveat) => make("p", { class: "about" }, `Warning: ${caveat}`)),
  findings.map(failureCard), promiseTable(), survivalTable(), seedRow(), properties(),
  make("div", { id: "gave-up" }, coverage("Guarantees that drills did without", "number of drills", report.basis.gave_up ?? {})),
  make("div", { id: "warnings" }, coverage("Warnings and skipped checks", "number of drills", report.basis.skipped)),
  make("div", { class: "columns" }, goalList()),
  // The table says more about programs than these counts do.
  make("details", { id: "coverage", open: !survival }, make("summary", {}, "Coverage of steps and events"),
    make("div", { class: "columns" },
      coverage("Steps", "drills that had the step; the coloured part had an effect", report.coverage.verbs, report.coverage.effective),
      coverage("Events", "drills in which a node reported the event", report.coverage.events),
      coverage("Node states", "drills in which a node reached the state", report.coverage.traces), busiest(), pairs()))));
