//! Shows an error with the line of the file that it concerns.
//!
//! miette's graphical handler depends on ICU, so a build without the feature `standalone` has a plain layout.

#[cfg(feature = "standalone")]
pub(crate) use self::graphical::{excerpt, report};
#[cfg(not(feature = "standalone"))]
pub(crate) use self::plain::{excerpt, report};

#[cfg(feature = "standalone")]
mod graphical {
    use miette::{Diagnostic, GraphicalReportHandler, GraphicalTheme};

    use crate::model::file::Report;

    pub(crate) fn report(report: &Report, has_colours: bool, cells: usize) -> String {
        report.render(
            if has_colours { GraphicalTheme::unicode() } else { GraphicalTheme::unicode_nocolor() },
            cells,
        )
    }

    pub(crate) fn excerpt(diagnostic: &dyn Diagnostic, cells: usize) -> Result<String, std::fmt::Error> {
        let mut text = String::new();
        GraphicalReportHandler::new_themed(GraphicalTheme::unicode())
            .with_width(cells)
            .with_context_lines(3)
            .without_cause_chain()
            .render_report(&mut text, diagnostic)?;
        Ok(text)
    }
}

#[cfg(any(test, not(feature = "standalone")))]
mod plain {
    use std::fmt::{self, Write};

    use miette::{Diagnostic, LabeledSpan, SourceCode};

    use crate::model::file::Report;
    use crate::output::terminal::wrap::width;

    // Releases without the feature had this method, so their callers may have turned the default features off.
    #[cfg(not(feature = "standalone"))]
    impl Report {
        /// The whole report as text. The theme has an effect only with the feature `standalone`.
        pub fn render<Theme>(&self, _theme: Theme, width: usize) -> String {
            report(self, false, width)
        }
    }

    pub(crate) fn report(report: &Report, _has_colours: bool, cells: usize) -> String {
        let problems: String = report
            .problems()
            .iter()
            .map(|problem| excerpt(problem, cells).unwrap_or_default() + "\n")
            .collect();
        format!("{problems}{report}\n")
    }

    pub(crate) fn excerpt(diagnostic: &dyn Diagnostic, _cells: usize) -> Result<String, fmt::Error> {
        let mut text = format!("  × {diagnostic}\n");

        for label in diagnostic.labels().into_iter().flatten() {
            text.extend(diagnostic.source_code().and_then(|source| underlined(source, &label)));
        }
        if let Some(help) = diagnostic.help() {
            writeln!(text, "  help: {help}")?;
        }
        Ok(text)
    }

    fn underlined(source: &dyn SourceCode, label: &LabeledSpan) -> Option<String> {
        let file = source.read_span(label.inner(), usize::MAX, usize::MAX).ok()?;
        let (before, after) = str::from_utf8(file.data()).ok()?.split_at_checked(label.offset())?;
        let start = before.rsplit('\n').next()?.replace('\t', " ");
        let rest = after.lines().next().unwrap_or_default();

        let place =
            format!("{}:{}:{}", file.name()?, before.matches('\n').count() + 1, start.chars().count() + 1);
        let indent = " ".repeat(width(&start));
        let carets = "^".repeat(width(rest.get(..label.len()).unwrap_or(rest)).max(1));
        Some(format!(
            "    {place}\n    {start}{rest}\n    {indent}{carets} {}\n",
            label.label().unwrap_or_default()
        ))
    }
}

#[cfg(test)]
mod tests {
    use crate::model::scenario::{Dialect, DrillSpec};

    #[test]
    fn the_plain_layout_underlines_the_place() {
        let text = "nodes.count = 1\r\n\tsed = 7 # é\r\n";
        let report =
            DrillSpec::parse(text, "a.toml".as_ref(), &crate::model::file::read, &Dialect::default())
                .unwrap_err();

        let shown = super::plain::report(&report, false, 80);
        assert!(shown.contains("    a.toml:2:2\n     sed = 7 # é\n     ^^^ "), "{shown}");
        assert!(shown.contains("help: did you mean `seed`?"), "{shown}");
    }
}
