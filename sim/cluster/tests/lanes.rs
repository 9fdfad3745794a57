//! Our cluster on the lanes of a terminal.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

use std::path::Path;

use firedrill::page::trace::Trace;
use firedrill::terminal::Lanes;
use firedrill_drills::drill::RunOptions;
use firedrill_drills::outcome::Outcome;
use firedrill_drills::report::kinds::LEGEND;
use firedrill_drills::scenario::{LoadOptions, Scenario};

use firedrill::terminal::timeline::{Fold, Row, rows};
use firedrill::terminal::wrap::width;

const FOLDED: Fold = Fold::But(&["promotes itself", "stands down"]);

fn seen(path: &str) -> (Trace, Outcome) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios").join(path);
    let any = LoadOptions::for_engine(firedrill_drills::engine::EngineKind::Event);
    let scenario = Scenario::load(&path, any).unwrap();
    firedrill_drills::report::trace(&scenario, &RunOptions::default()).unwrap()
}

fn plain(text: &str) -> String {
    anstream::adapter::strip_str(text).to_string()
}

#[test]
fn a_takeover_is_seen_on_the_lanes_and_below_them() {
    let (trace, outcome) = seen("issuance/failover-drill.toml");
    let mut lanes = Lanes::new(&trace, &LEGEND, &outcome.timeline, 100);
    let mut text = lanes.names();
    for row in rows(&outcome.timeline, FOLDED) {
        if let Row::Line(entry) = row
            && (30_000_000..120_000_000).contains(&entry.at_us)
        {
            text.push_str(&format!("\n{}", lanes.line(&row, entry.at_us).trim_end()));
        }
    }
    for at_us in [50_000_000, 100_000_000] {
        text.push_str(&format!("\n{}", lanes.status(at_us)));
    }
    insta::assert_snapshot!(plain(&text));
}

#[tier::nightly]
#[test]
fn no_line_is_wider_than_the_terminal_however_many_lanes_there_are() {
    for path in ["gossip/partition-heal.toml", "issuance/failover-18.toml", "netting/store-away.toml"] {
        let (trace, outcome) = seen(path);
        for cells in [48, 64, 80, 110] {
            let mut lanes = Lanes::new(&trace, &LEGEND, &outcome.timeline, cells);
            let mut text = lanes.names() + "\n";
            for row in rows(&outcome.timeline, FOLDED) {
                let Row::Line(entry) = row else { continue };
                text.push_str(&lanes.line(&row, entry.at_us));
                text.push_str(&(lanes.status(entry.at_us) + "\n"));
            }
            let text = plain(&text);
            let wide = text.lines().find(|line| width(line) > cells);
            assert_eq!(wide, None, "{path} in {cells} cells");
        }
    }
}
