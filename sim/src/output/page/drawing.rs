//! What a run can be drawn as, for other tools than a browser.

use super::summary::Summary;
use super::{mermaid, perfetto};
use crate::analysis::backend::RunSummary;
use crate::model::record::Drawing;
use crate::model::record::legend::Legend;
use crate::model::record::trace::Trace;

impl Drawing {
    /// The run as the other tool reads it.
    pub fn text(self, trace: &Trace, legend: &Legend, run: &Summary<'_>) -> String {
        self.draw(trace, legend, &run.into())
    }

    pub(crate) fn draw(self, trace: &Trace, legend: &Legend, run: &RunSummary) -> String {
        match self {
            Self::Perfetto => perfetto::text(trace, legend, run),
            Self::Mermaid => mermaid::text(trace, legend, run),
        }
    }

    /// What to do with it.
    pub const fn advice(self) -> &'static str {
        match self {
            Self::Perfetto => "open the file in https://ui.perfetto.dev",
            Self::Mermaid => "in a pull request, put it between ```mermaid and ```",
        }
    }
}
