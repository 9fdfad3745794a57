//! The known word that a mistyped one most likely meant.

/// Shortest word that may be matched as a part of another: below it nearly everything contains it.
const PART_CHARS_MIN: usize = 4;

/// Words that people try, and the ones that say it here.
const MEANT: &[(&str, &str)] = &[
    ("boot", "restart"),
    ("crash", "kill"),
    ("delay", "link"),
    ("disconnect", "isolate"),
    ("freeze", "pause"),
    ("leave", "stop"),
    ("reconnect", "heal"),
    ("shutdown", "stop"),
    ("skew", "clock_step"),
    ("split", "partition"),
    ("start", "restart"),
    ("suspend", "pause"),
    // The methods of turmoil's `Sim` and `Builder`. Where a word has two rows, one is for a step and one for [net].
    ("bounce", "restart"),
    ("partition_oneway", "cut"),
    ("repair", "heal"),
    ("repair_oneway", "heal"),
    ("set_fail_rate", "link"),
    ("set_link_fail_rate", "link"),
    ("set_link_latency", "link"),
    ("set_link_max_message_latency", "link"),
    ("set_max_message_latency", "link"),
    ("set_message_latency_curve", "link"),
    ("fail_rate", "link"),
    ("fail_rate", "loss"),
    ("rng_seed", "seed"),
    ("simulation_duration", "time_limit"),
];

/// The candidate nearest to `word`, or `None` when nothing is near enough to be what was meant.
///
/// Near means an edit distance (insert, delete, replace, swap neighbours) of at most a third of the longer word, at least 1.
/// Failing that, a word that is part of a candidate or the reverse counts. Case and the choice between `-` and `_` are no
/// difference. The first of equally near candidates wins.
///
/// ```
/// use firedrill::file::nearest;
/// assert_eq!(nearest("partiton", ["kill", "partition"]), Some("partition"));
/// assert_eq!(nearest("split", ["kill", "partition"]), Some("partition"));
/// assert_eq!(nearest("colour", ["kill", "partition"]), None);
/// ```
pub fn nearest<'a>(word: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let fold = |word: &str| word.to_lowercase().replace('-', "_");
    let word = fold(word);
    let candidates: Vec<&str> = candidates.into_iter().collect();
    let meant = MEANT.iter().filter(|(tried, _)| *tried == word).map(|(_, meant)| *meant);
    if let Some(meant) = meant.into_iter().find_map(|meant| candidates.iter().find(|known| **known == meant))
    {
        return Some(meant);
    }
    let length = word.chars().count();
    let mut best: Option<(usize, &'a str)> = None;
    let mut part = None;
    for candidate in candidates {
        let folded = fold(candidate);
        let longer = length.max(folded.chars().count());
        // A word of many kilobytes costs nothing.
        let (most, shorter) = ((longer / 3).max(1), length.min(folded.chars().count()));
        if longer - shorter <= most {
            let distance = strsim::osa_distance(&word, &folded);
            if distance <= most && best.is_none_or(|(least, _)| distance < least) {
                best = Some((distance, candidate));
            }
        }
        let holds = word.contains(&folded) || folded.contains(&word);
        if part.is_none() && shorter >= PART_CHARS_MIN && holds {
            part = Some(candidate);
        }
    }
    best.map(|(_, candidate)| candidate).or(part)
}
