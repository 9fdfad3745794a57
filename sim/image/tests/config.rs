//! The settings with which a container runs.

use firedrill_image::{Config, Error, HealthCheck};
use serde_json::{Value, json};

use crate::fixture::{Scratch, assert_fails, config};

fn parse(settings: Value) -> Result<Config, Error> {
    let scratch = Scratch::new();
    let mut file = config(&[]);
    file["config"] = settings;
    scratch.index(&[scratch.manifest(&file, &[])]);
    Ok(scratch.open("oci")?.config)
}

fn seconds(check: &HealthCheck) -> [u64; 4] {
    [check.interval, check.timeout, check.start_period, check.start_interval].map(|time| time.as_secs())
}

#[test]
fn settings_are_read_and_empty_ones_are_absent() {
    let settings = json!({
        "Entrypoint": ["init"], "Cmd": null, "Env": ["A=b=c", "UNSET"], "User": "", "WorkingDir": "/app",
        "StopSignal": "SIGINT", "Volumes": {"/data": {}}, "Healthcheck": {"Test": ["NONE"]},
    });
    let config = parse(settings).unwrap();

    assert_eq!(config.entrypoint, ["init"]);
    assert_eq!(config.env, [("A".into(), "b=c".into())]);
    assert_eq!(config.working_dir.unwrap(), "/app");
    assert_eq!(config.stop_signal.unwrap(), "SIGINT");
    assert_eq!(config.volumes, ["/data"]);
    assert!(config.cmd.is_empty() && config.user.is_none() && config.health_check.is_none());
}

#[test]
fn health_checks_get_a_shell_and_defaults() {
    let check = |settings| parse(settings).unwrap().health_check.unwrap();

    let default = check(json!({"Healthcheck": {"Test": ["CMD-SHELL", "a b"], "Interval": 0}}));
    assert_eq!(default.command, ["/bin/sh", "-c", "a b"]);
    assert_eq!((seconds(&default), default.retries), ([30, 30, 0, 5], 3));

    let bash = check(json!({"Shell": ["bash", "-ec"], "Healthcheck": {"Test": ["CMD-SHELL", "a"]}}));
    assert_eq!(bash.command, ["bash", "-ec", "a"]);

    let second = 1_000_000_000_u64;
    let explicit = check(json!({"Healthcheck": {
        "Test": ["CMD", "a", "b"], "Retries": 9,
        "Interval": second, "Timeout": 2 * second, "StartPeriod": 3 * second, "StartInterval": 4 * second,
    }}));
    assert_eq!(explicit.command, ["a", "b"]);
    assert_eq!((seconds(&explicit), explicit.retries), ([1, 2, 3, 4], 9));

    assert_fails(parse(json!({"Healthcheck": {"Test": ["CMD"]}})), "invalid health check");
}
