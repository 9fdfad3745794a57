//! Asks the user's `docker` or `podman` for an image that it already has. Nothing is ever pulled.

use std::fs::File;
use std::io::ErrorKind;
use std::process::Command;

use crate::error::{Error, Result};
use crate::hash::ContentHash;

struct Engine {
    program: &'static str,
    /// Selects Docker's format, since OCI's drops `HEALTHCHECK`.
    save_options: &'static [&'static str],
}

const ENGINES: &[Engine] = &[
    Engine { program: "docker", save_options: &[] },
    Engine { program: "podman", save_options: &["--format", "docker-archive"] },
];

pub(crate) struct EngineImage {
    engine: &'static Engine,
    /// Not always our digest: Docker on containerd reports that of a manifest, and Podman converts OCI configurations as it saves.
    pub(crate) id: ContentHash,
}

impl EngineImage {
    /// Finds the first engine that knows the name.
    pub(crate) fn inspect(name: &str) -> Result<Self> {
        let mut answers = Vec::new();
        for engine in ENGINES {
            let output =
                run(Command::new(engine.program).args(["image", "inspect", "--format", "{{.Id}}", name]));
            let id = output.and_then(|text| ContentHash::try_from(text.trim().to_owned()));
            match id {
                Ok(id) => return Ok(Self { engine, id }),
                Err(why) => answers.push(format!("{}: {why}", engine.program)),
            }
        }

        Err(Error::new(
            format!(
                "no OCI layout or archive has this path, and no engine has this image ({})",
                answers.join("; ")
            ),
            "Pull or build the image first, or give the path of an OCI layout or a `docker save` archive",
        ))
    }

    /// Saves by ID, because the name may have moved since it was inspected.
    pub(crate) fn save(&self, archive: File) -> Result<()> {
        let Engine { program, save_options } = self.engine;
        let mut command = Command::new(program);
        command.args(["image", "save"]).args(*save_options).arg(self.id.to_string()).stdout(archive);

        run(&mut command).map(drop).map_err(|why| {
            Error::new(
                format!("`{program} image save` failed: {why}"),
                "Check the engine and the free disk space, then try again",
            )
        })
    }
}

/// Returns the standard output, or why the command failed.
fn run(command: &mut Command) -> Result<String, String> {
    match command.output() {
        Ok(output) if output.status.success() => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        Ok(output) if output.stderr.is_empty() => Err(output.status.to_string()),
        Ok(output) => Err(String::from_utf8_lossy(&output.stderr).trim().replace('\n', " ")),
        Err(error) if error.kind() == ErrorKind::NotFound => Err("not installed".into()),
        Err(error) => Err(error.to_string()),
    }
}
