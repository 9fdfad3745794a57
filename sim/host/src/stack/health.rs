//! Health checks as Docker runs them. Their interval matters: the image of a database starts a private server to create its
//! schema, which a check that came too soon would take for the real one.

use std::time::Duration;

use serde::Deserialize;

use super::config::Period;

const INTERVAL: Duration = Duration::from_secs(30);
const TIMEOUT: Duration = Duration::from_secs(30);
const RETRIES: u32 = 3;
const START_INTERVAL: Duration = Duration::from_secs(5);

/// `health_check`
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct HealthKeys {
    run: Option<String>,
    command: Option<Vec<String>>,
    interval: Option<Period>,
    timeout: Option<Period>,
    start_period: Option<Period>,
    start_interval: Option<Period>,
    retries: Option<u32>,
    optional: bool,
    disable: bool,
}

#[derive(Debug, Clone)]
pub(super) struct HealthCheck {
    pub(super) args: Vec<String>,
    pub(super) timeout: Duration,
    pub(super) interval: Duration,
    start_period: Duration,
    start_interval: Duration,
    retries: u32,
    pub(super) is_optional: bool,
}

impl HealthCheck {
    /// Lays the keys of a drill over the check of an image.
    pub(super) fn new(
        keys: Option<HealthKeys>,
        image: Option<&firedrill_image::HealthCheck>,
    ) -> Result<Option<Self>, String> {
        let Some(keys) = keys.or_else(|| image.map(|_| HealthKeys::default())).filter(|keys| !keys.disable)
        else {
            return Ok(None);
        };

        let args = match (keys.run, keys.command, image) {
            (Some(script), None, _) => vec!["/bin/sh".to_owned(), "-c".to_owned(), script],
            (None, Some(command), _) if !command.is_empty() => command,
            (None, None, Some(image)) => image.command.clone(),
            (None, None, None) if keys.optional => return Ok(None),
            _ => return Err(
                "`health_check` needs either `run` with a shell command, or `command` with a list of words"
                    .to_owned(),
            ),
        };

        // As in Docker, zero stands for no setting.
        let own = |period: Option<Period>| period.map(|period| period.0).filter(|period| !period.is_zero());
        Ok(Some(Self {
            args,
            timeout: own(keys.timeout).or(image.map(|image| image.timeout)).unwrap_or(TIMEOUT),
            interval: own(keys.interval).or(image.map(|image| image.interval)).unwrap_or(INTERVAL),
            start_period: own(keys.start_period)
                .or(image.map(|image| image.start_period))
                .unwrap_or_default(),
            start_interval: own(keys.start_interval)
                .or(image.map(|image| image.start_interval))
                .unwrap_or(START_INTERVAL),
            retries: keys
                .retries
                .filter(|retries| *retries > 0)
                .or(image.map(|image| image.retries))
                .unwrap_or(RETRIES),
            is_optional: keys.optional,
        }))
    }

    /// The command, for messages.
    pub(super) fn text(&self) -> String {
        match &self.args[..] {
            [shell, flag, script] if shell == "/bin/sh" && flag == "-c" => script.clone(),
            args => args.join(" "),
        }
    }

    /// The pause before the next check of a program that is not healthy yet, and has run for so long.
    pub(super) fn pause(&self, uptime: Duration) -> Duration {
        let pause = if uptime < self.start_period { self.start_interval } else { self.interval };

        // An hourly check that nothing awaits must not hold up the drill.
        if self.is_optional { pause.min(INTERVAL) } else { pause }
    }

    /// The longest time after which Docker declares a new container unhealthy.
    pub(super) fn deadline(&self) -> Duration {
        let attempt = self.interval.saturating_add(self.timeout);
        self.start_period.saturating_add(attempt.saturating_mul(self.retries))
    }
}
