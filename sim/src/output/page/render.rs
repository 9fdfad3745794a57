//! The page of one run: what happened becomes data, and the scripts beside this file draw it in the browser.

use super::columns::{Data, strips};
use super::html::{COMMON, html};
use super::programs::Programs;
use super::summary::{Explanation, Summary};
use super::thin::thin;
use crate::analysis::backend::RunSummary;
use crate::model::record::legend::Legend;
use crate::model::record::trace::Trace;

/// The scripts of a run, in the order in which they are read.
const RUN: &[&str] = &[
    include_str!("data.js"),
    include_str!("view.js"),
    include_str!("shapes.js"),
    include_str!("lanes.js"),
    include_str!("arrows.js"),
    include_str!("overview.js"),
    include_str!("charts.js"),
    include_str!("details.js"),
    include_str!("search.js"),
    include_str!("why.js"),
    include_str!("programs.js"),
    include_str!("log.js"),
    include_str!("run.js"),
];

/// The page of one run.
pub fn page(trace: Trace, legend: &Legend, run: &Summary<'_>) -> String {
    page_of_run(trace, legend, &run.into(), run.why)
}

/// The same for a back end of the command.
#[doc(hidden)]
pub fn page_of_run(trace: Trace, legend: &Legend, run: &RunSummary, why: Option<&Explanation>) -> String {
    page_with(trace, legend, run, why, None)
}

pub(super) fn page_with(
    mut trace: Trace,
    legend: &Legend,
    run: &RunSummary,
    why: Option<&Explanation>,
    programs: Option<&Programs<'_>>,
) -> String {
    let strips = strips(&trace);
    let mut moments = run.failures();
    moments.extend(why.iter().flat_map(|explained| &explained.why.jumps).map(|jump| jump.before.at_us));
    let thinned = thin(&mut trace, &moments);

    let mut data = Data::new(&trace, strips, &thinned, run, legend.into());
    data.run.why = why;
    data.programs = programs;
    html(&run.name, &data, &[&[COMMON], RUN].concat())
}
