//! What `list` and the schema say of the keys of a program.

/// The keys of [`Config`](super::config::Config), for people.
pub(crate) const KEYS: &[(&str, &str)] = &[
    (
        "program",
        "The command line, in which {node}, {index}, {ip}, {nodes} and {peers:PORT} are filled in. {literal:node} gives {node}.",
    ),
    (
        "program_lookup",
        "Whose PATH finds the program: that of the \"host\", or of the \"caller\" of firedrill [default: host; with [nodes], caller].",
    ),
    ("env", "Environment variables. The program inherits none."),
    (
        "default_env",
        "Whether PATH, HOME, USER and PYTHONUNBUFFERED are set [default: true; with [nodes], false].",
    ),
    (
        "path",
        "Directories to put in front of its PATH, such as \".venv/bin\" or \"/usr/lib/postgresql/*/bin\".",
    ),
    (
        "requires",
        "Programs that have to be in its PATH, each with the package that has it: { initdb = \"postgresql\" }.",
    ),
    ("setup", "A shell command that runs before the program, once for each disk."),
    (
        "restart",
        "When a supervisor starts it again, a second after its end: \"no\", \"after-fault\", \"on-failure\" or \"always\" [default: no].",
    ),
    (
        "stop_grace",
        "How long `stop` waits after SIGTERM before it kills the program [default: 30s; with [nodes], \"unlimited\"].",
    ),
    (
        "keep_host_up",
        "Whether the host stays up when a program that `ends` has finished [default: true; with [nodes], only if a check runs there].",
    ),
    (
        "wait_for_setup",
        "Only in [config]: whether the drill begins once all programs are ready [default: true if there is a service, client or driver].",
    ),
    ("files", "Files to create in its working directory, by name."),
    ("root", "Whether it starts as root. Otherwise it is an ordinary user, who owns all files."),
    (
        "ends",
        "Whether it ends by itself, as a test does: then it has to, and with exit code 0. Random drills spare it.",
    ),
    (
        "file_system",
        "What survives a power loss: what \"posix\" promises, or what \"ext4\" keeps [default: posix].",
    ),
    (
        "power_loss",
        "Whether a power loss leaves unsynced data \"lost\", \"kept\", \"torn\" or \"mixed\" [default: the seed decides].",
    ),
    ("preempt", "Whether threads switch at any system call, and not only when they wait [default: true]."),
    (
        "survives",
        "Faults of a broken disk that random drills draw too: \"unsynced\", \"disk_error\", \"corrupt_file\", \"truncate_file\".",
    ),
    (
        "shared_boot",
        "Up to this moment, eight neighbouring seeds run as the first of them, so `fuzz` boots once for all. It sets this by itself \
         unless a program `ends`; \"0s\" turns that off.",
    ),
    (
        "ready",
        "A request that succeeds once it can serve: \"GET /health\", \"REDIS PING\" or \"TCP :11211 version\". Or a shell \
         command: { run = \"pg_isready\" }. Or { port = 5432 }, once it listens.",
    ),
    (
        "health_check",
        "In place of `ready`, a command at Docker's pace: `run` or `command`, `interval`, `timeout`, `start_period` and \
         `start_interval`. These override the image's, and `disable` turns that off.",
    ),
    ("state", "Named requests whose responses show its state, such as its role."),
    ("write", "How clients write {value} under {key}: \"PUT /keys/{key} {value}\"."),
    ("read", "How clients read what is under {key}: \"GET /keys/{key}\"."),
    (
        "headers",
        "HTTP headers of all these requests. In `write`, `read` and `value`, {key:base64} and {value:base64} are encoded.",
    ),
    ("value", "The pattern around {value} in the response to a read [default: its last number]."),
    (
        "refused",
        "Texts in a response that mean that the request had no effect and never will, such as \"503\" or \"not leader\". \
         \"not listening\" stands for a closed port.",
    ),
    (
        "image",
        "A container image as its root: an OCI layout, an archive of `docker save`, or a name that docker or podman has. `program` \
         then replaces the image's command. The following keys need this one.",
    ),
    ("entrypoint", "Replaces the entry point of the image, and discards its command."),
    ("user", "Replaces the user of the image: \"postgres\" or \"1000:1000\"."),
    ("working_dir", "Replaces the working directory of the image."),
    ("hostname", "What it calls itself [default: the name of its host]."),
    ("stop_signal", "What `stop` sends in place of the image's stop signal."),
    ("init", "Whether an init process has PID 1 in place of the program."),
    ("mounts", "Your files in the container: { \"/app\" = \"./src\" }. It writes to a copy."),
    ("volumes", "Directories to create if the image lacks them."),
    ("tmpfs", "Directories that are empty at each start."),
    ("cap_add", "Capabilities beside Docker's default ones."),
    ("cap_drop", "Capabilities to take away, or \"ALL\"."),
];
