//! The progress bar of a terminal. Without the feature `standalone` there is none, and progress is shown as lines.

#[cfg(feature = "standalone")]
pub(super) use indicatif::ProgressBar;

#[cfg(feature = "standalone")]
pub(super) fn bar(what: &str, total: Option<u64>) -> Option<ProgressBar> {
    use indicatif::{ProgressDrawTarget, ProgressStyle};

    let (bar, template) = match total {
        Some(total) => (
            ProgressBar::new(total),
            format!("  {{bar:30}} {{human_pos}} of {{human_len}} {what}, {{msg}}, {{eta}} left"),
        ),
        None => (ProgressBar::new_spinner(), format!("  {{elapsed}} {{human_pos}} {what}, {{msg}}")),
    };
    bar.set_draw_target(ProgressDrawTarget::stderr());
    // If the template does not parse, the library's own is used.
    if let Ok(style) = ProgressStyle::with_template(&template) {
        bar.set_style(style.progress_chars("━━─"));
    }
    Some(bar)
}

#[cfg(not(feature = "standalone"))]
pub(super) const fn bar(_: &str, _: Option<u64>) -> Option<ProgressBar> {
    None
}

#[cfg(not(feature = "standalone"))]
#[derive(Debug)]
pub(super) enum ProgressBar {}

#[cfg(not(feature = "standalone"))]
impl ProgressBar {
    pub(super) const fn set_position(&self, _: u64) {
        match *self {}
    }

    pub(super) fn set_message(&self, _: String) {
        match *self {}
    }

    pub(super) fn suspend(&self, _: impl FnOnce()) {
        match *self {}
    }

    pub(super) const fn finish_and_clear(&self) {
        match *self {}
    }
}
