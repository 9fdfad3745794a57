// The run as the diagram wants it: columns are read once, and what follows from them is worked out here.

/** Times from the differences between them. */
function times(differences) {
  const at = new Float64Array(differences.length);
  let sum = 0;
  differences.forEach((difference, index) => { sum += difference; at[index] = sum; });
  return at;
}

/** How many entries of a sorted list are below a value. */
function below(sorted, value) {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (sorted[middle] < value) low = middle + 1;
    else high = middle;
  }
  return low;
}

const end = Math.max(1, data.end);
const lanes = data.lanes.map((lane, index) => ({
  ...lane,
  index,
  hue: `--hue${index % 8}`,
  beliefs: Object.entries(lane.beliefs).map(([subject, [at, text]]) => ({ subject, at: times(at), text })),
}));
const nodes = lanes.filter((lane) => lane.kind === "node");
/** What this system calls things, and how they look. */
const { legend } = data;
/** Who leads is told by what leaders do; none where the system has no leader. */
const LEADS = legend.leads;

/** What a lane held for true of a subject just before a moment, and at it. */
function believed(belief, at) {
  const last = (index) => (index > 0 ? data.texts[belief.text[index - 1]] : null);
  return [last(below(belief.at, at)), last(below(belief.at, at + 0.5))];
}

const marks = (() => {
  const at = times(data.marks.at);
  return data.marks.lane.map((lane, index) => ({
    at: at[index], lane, kind: data.marks.kind[index], text: data.texts[data.marks.text[index]], by: data.marks.by[index],
  }));
})();
const markTimes = Float64Array.from(marks, (mark) => mark.at);

const HELD = 1;
const COPY = 2;
const REFUSED = 4;
const LOST = 8;
const messages = (() => {
  const sent = times(data.messages.sent);
  const took = data.messages.took;
  const ended = Float64Array.from(sent, (at, index) => at + took[index]);
  // Few take long (a hold kept them); they are looked at always, so that the others are found by when they were sent.
  const usual = 2e6;
  const slow = took.flatMap((us, index) => (us > usual ? [index] : []));
  const arrived = [...took].filter((us) => us > 0).sort((one, other) => one - other);
  return { ...data.messages, sent, ended, usual, slow, latency: arrived[arrived.length >> 1] ?? 1000, length: sent.length };
})();

/** The state of a lane at a moment; `null` before its first boot. */
const bandAt = (lane, at) => lane.bands.findLast((band) => band.from_us <= at && at < Math.max(band.until_us, band.from_us + 1)) ?? null;

/** How far a lane's wall clock was ahead of true time. */
const clockAt = (lane, at) => lane.clock.findLast(([from]) => from <= at)?.[1] ?? 0;

/**
 * Who led, as stretches of time: a lane, an epoch, and acts that followed one another. A node may be leader and do nothing: its
 * disk is full, say. So acts count, not roles.
 */
const reigns = (() => {
  if (!LEADS) return [];
  const acts = marks.filter((mark) => mark.kind === LEADS.act);
  const gaps = acts.slice(1).map((mark, index) => mark.at - acts[index].at).sort((one, other) => one - other);
  const usual = Math.max(1, gaps[gaps.length >> 1] ?? end / 20);
  const led = nodes.flatMap((lane) => lane.bands.filter((band) => band.state === LEADS.state).flatMap((band) => {
    const stretches = [];
    for (const { at } of acts.filter((mark) => mark.lane === lane.index && mark.at >= band.from_us && mark.at <= band.until_us)) {
      const last = stretches.at(-1);
      const until = Math.min(band.until_us, at + usual);
      if (last && at - last.until < usual * 5) last.until = until;
      else stretches.push({ lane, epoch: band.epoch, from: at, until });
    }
    // The first act ends a wait, which belongs to it.
    if (stretches.length && stretches[0].from - band.from_us < usual * 2) stretches[0].from = band.from_us;
    return stretches;
  }));
  if (led.length === 0) return [];
  const edges = [...new Set([0, end, ...led.flatMap(({ from, until }) => [from, until])])].sort((one, other) => one - other);
  const stretches = [];
  edges.slice(1).forEach((until, index) => {
    const from = edges[index];
    const holders = led.filter((stretch) => stretch.from <= from && stretch.until >= until);
    const last = stretches.at(-1);
    const same = last && last.holders.length === holders.length && last.holders.every((holder, rank) => holder.lane === holders[rank].lane && holder.epoch === holders[rank].epoch);
    if (same) last.until = until;
    else stretches.push({ from, until, holders });
  });
  // The last act may have more behind it.
  return stretches.filter(({ from, holders }) => holders.length || end - from > usual * 5 || from === 0);
})();

/**
 * What each node saw of the others, as stretches. Their `group` is `null` where the view was exactly who ran, `NEW` while
 * a node that has just started finds the others, else a number that nodes with the same view share.
 */
const NEW = -1;
const sights = (() => {
  const runs = (lane, at) => { const band = bandAt(lane, at); return band !== null && band.state !== "down"; };
  const changes = new Set([0]);
  nodes.forEach((lane) => lane.bands.forEach((band) => changes.add(band.from_us)));
  const edges = [...changes].sort((one, other) => one - other);
  const truth = edges.map((at) => [...new Set(nodes.filter((lane) => runs(lane, at)).map((lane) => lane.id))].sort().join(" "));
  const groups = new Map();
  return nodes.map((lane) => {
    const view = lane.beliefs.find((belief) => belief.subject === legend.view);
    if (!view) return [];
    const cuts = [...new Set([...edges, ...view.at])].sort((one, other) => one - other);
    const stretches = [];
    cuts.forEach((from, index) => {
      const until = cuts[index + 1] ?? end;
      const seen = believed(view, from)[1]?.replaceAll("?", "");
      if (!seen || !runs(lane, from)) return;
      const right = seen === truth[below(edges, from + 0.5) - 1];
      if (!right && !groups.has(seen)) groups.set(seen, groups.size);
      const group = right ? null : groups.get(seen);
      const last = stretches.at(-1);
      if (last && last.until === from && last.group === group) last.until = until;
      else stretches.push({ from, until, group, seen });
    });
    for (const band of lane.bands.filter((each) => each.state !== "down")) {
      const first = stretches.findIndex((stretch) => stretch.from === band.from_us);
      const right = stretches.findIndex((stretch, index) => index >= first && stretch.group === null);
      const isBoot = marks.some((mark) => mark.kind === "boot" && mark.lane === lane.index && mark.at === band.from_us);
      if (first >= 0 && right > first && isBoot) stretches.slice(first, right).forEach((stretch) => { stretch.group = NEW; });
    }
    return stretches;
  });
})();

// A graceful end is no loss of power.
for (const mark of marks) if (mark.kind === "down" && mark.text === "has departed") mark.kind = "left";

// To drop a member that is gone is right; one that runs is lost by mistake, or by a cut.
for (const mark of marks) {
  if (mark.kind !== "dropped") continue;
  const sight = sights[mark.lane]?.find((stretch) => stretch.from <= mark.at && mark.at < stretch.until);
  if (sight && sight.group !== null) mark.kind = "mistaken";
}
