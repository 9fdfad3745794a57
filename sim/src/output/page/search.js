// Finds events, faults, expectations and nodes by their words, and marks what it found in the diagram.

const RESULTS_MAX = 80;

const searchable = [
  ...(data.violation ? [{ at: data.violation.at_us, text: `${data.violation.oracle}: ${data.violation.fact}` }] : []),
  ...data.spans.map((fault) => ({ at: fault.from_us, text: fault.text })),
  ...data.expectations.map((check) => ({ at: check.at, text: check.text })),
  ...marks.map((mark) => ({ at: mark.at, text: `${lanes[mark.lane].name} ${mark.text}`, mark })),
].map((entry) => ({ ...entry, key: entry.text.toLowerCase() })).sort((one, other) => one.at - other.at);

const results = make("ol", { id: "results", role: "listbox", hidden: true });
const searchBox = make("input", { id: "search", type: "search", placeholder: "Search   /", "aria-label": "Search events", autocomplete: "off" });
let chosen = 0;

/** Everything that has all these words. */
function find(words) {
  const wanted = words.toLowerCase().split(/\s+/).filter(Boolean);
  return wanted.length === 0 ? [] : searchable.filter((entry) => wanted.every((word) => entry.key.includes(word)));
}

function showResults() {
  const found = find(searchBox.value);
  view.found = new Set(found.map((entry) => entry.mark).filter(Boolean));
  chosen = 0;
  const open = (entry) => { goTo(entry.at); };
  const items = found.slice(0, RESULTS_MAX).map((entry, index) =>
    make("li", { role: "option", "aria-selected": String(index === 0), pointerdown: () => open(entry) }, make("time", {}, moment(entry.at)), entry.text));
  if (found.length > RESULTS_MAX) items.push(make("li", { class: "none" }, `${count(found.length - RESULTS_MAX)} more`));
  if (found.length === 0) items.push(make("li", { class: "none" }, "Nothing has these words"));
  results.replaceChildren(...items);
  results.hidden = searchBox.value.trim() === "";
  repaint();
}

searchBox.addEventListener("input", showResults);
searchBox.addEventListener("focus", showResults);
searchBox.addEventListener("blur", () => { results.hidden = true; });
searchBox.addEventListener("keydown", (event) => {
  const found = find(searchBox.value);
  const last = Math.min(found.length, RESULTS_MAX) - 1;
  if (event.key === "ArrowDown" || event.key === "ArrowUp") {
    chosen = Math.min(last, Math.max(0, chosen + (event.key === "ArrowDown" ? 1 : -1)));
    [...results.children].forEach((item, index) => item.setAttribute("aria-selected", String(index === chosen)));
    results.children[chosen]?.scrollIntoView({ block: "nearest" });
    event.preventDefault();
  }
  if (event.key === "Enter" && found[chosen]) goTo(found[chosen].at);
  if (event.key === "Escape") {
    searchBox.value = "";
    showResults();
    searchBox.blur();
  }
  event.stopPropagation();
});
