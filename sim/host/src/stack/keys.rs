//! What `list` and the schema say of the keys of a program.

/// The keys of [`Config`](super::config::Config), for people.
pub(crate) const KEYS: &[(&str, &str)] = &[
    (
        "program",
        "The command line. The placeholders {node}, {index}, {ip}, {nodes} and {peers:PORT} are replaced. \
         Write {literal:node} for a literal {node}.",
    ),
    (
        "program_lookup",
        "Which PATH is searched for the program: that of the simulated \"host\", or that of the \"caller\" \
         of firedrill [default: host; with [nodes], caller].",
    ),
    ("env", "Environment variables. The program inherits none."),
    (
        "default_env",
        "Whether PATH, HOME, USER and PYTHONUNBUFFERED are set [default: true; with [nodes], false].",
    ),
    (
        "path",
        "Directories to prepend to the program's PATH, such as \".venv/bin\" or \
         \"/usr/lib/postgresql/*/bin\".",
    ),
    (
        "requires",
        "Executables that must be in PATH, each with the package that provides it: { initdb = \"postgresql\" \
         }.",
    ),
    ("setup", "A shell command that runs before the program, once for each disk."),
    (
        "restart",
        "The restart policy: \"no\", \"after-fault\", \"on-failure\" or \"always\". A supervisor restarts \
         the program one second after it ends [default: no].",
    ),
    (
        "restart_backoff",
        "Whether restarts back off as under Docker: from 100 ms, doubling up to a minute, until the program has run for 10 s.",
    ),
    (
        "restart_limit",
        "How often the program is restarted after a failure of its own, in one boot of its host [default: unlimited].",
    ),
    (
        "stop_grace",
        "How long `stop` waits after SIGTERM before it kills the program [default: 30s; with [nodes], \"unlimited\"].",
    ),
    (
        "stop_signal",
        "The signal that `stop` sends, such as \"SIGINT\" [default: that of the image, or SIGTERM].",
    ),
    (
        "read_only_mode",
        "The shell commands `enter` and `leave`, by which the verb `read_only` switches a database. Both must be safe \
         to repeat. If `enter` starts a replica, `port` names its port, and new connections go there during the period.",
    ),
    (
        "keep_host_up",
        "Whether the host stays up when a program that `ends` has finished [default: true; with [nodes], only if a check runs there].",
    ),
    (
        "wait_for_setup",
        "Whether the drill waits until all programs are ready before it begins. Valid only in [config] \
         [default: true if there is a service, client or driver].",
    ),
    (
        "date",
        "The day on which the set-up begins, at midnight UTC, such as \"2027-03-01\". Valid only in [config] \
         [default: \"2026-01-01\"].",
    ),
    ("files", "Files to create in the working directory, as a table of names and contents."),
    ("root", "Whether the program starts as root. Otherwise it runs as an ordinary user who owns all files."),
    (
        "ends",
        "Whether the program is expected to exit by itself, as a test does. If so, it must exit with code 0. \
         With [nodes], random drills limit its faults to \"network\", \"clock\", \"pause\" and \"starve\".",
    ),
    (
        "file_system",
        "What survives a power loss: only what \"posix\" guarantees, or what \"ext4\" preserves [default: \
         posix].",
    ),
    (
        "power_loss",
        "Whether a power loss leaves unsynced data \"lost\", \"kept\", \"torn\", \"cut\", \"reordered\" or \"mixed\", or keeps only \"overwrites\" [default: the seed decides].",
    ),
    (
        "preempt",
        "Whether threads can be preempted at any system call, and not only when they block [default: true].",
    ),
    (
        "disposable",
        "Declares that the program may lose all its data, as a cache may. A campaign then demands no check that notices \
         such a loss.",
    ),
    (
        "survives",
        "Additional disk faults that the program should survive, for random drills to inject: \"unsynced\", \
         \"disk_error\", \"corrupt_file\", \"truncate_file\".",
    ),
    (
        "shared_boot",
        "Each group of eight consecutive seeds shares one run up to this time, so `fuzz` boots only once per \
         group. \"0s\" disables this [default: set by `fuzz`, unless a program `ends`].",
    ),
    (
        "ready",
        "The readiness probe. Either a request, such as \"GET /health\", \"REDIS PING\" or \"TCP :11211 \
         version\"; a shell command, as in { run = \"pg_isready\" }; or a port that must be listening, as in \
         { port = 5432 }.",
    ),
    (
        "health_check",
        "A Docker-style health check, instead of `ready`. Its keys are `run` or `command`, `interval`, \
         `timeout`, `start_period`, `start_interval` and `retries`. They override the image's health check, and \
         `disable` turns it off. With `optional`, the set-up warns and goes on if it never succeeds.",
    ),
    ("state", "Named requests whose responses show the program's state, such as its role."),
    ("write", "The request with which clients write {value} to {key}, such as \"PUT /keys/{key} {value}\"."),
    ("read", "The request with which clients read {key}, such as \"GET /keys/{key}\"."),
    (
        "headers",
        "HTTP headers for all these requests. In `write`, `read` and `value`, {key:base64} and \
         {value:base64} stand for the Base64-encoded key and value.",
    ),
    (
        "value",
        "A pattern that locates {value} in the response to a read [default: the last number in the \
         response].",
    ),
    (
        "refused",
        "Strings in a response which mean that the request had no effect and never will, such as \"503\" or \
         \"not leader\". \"not listening\" matches a closed port.",
    ),
    (
        "image",
        "A container image to use as the root file system: an OCI layout, a `docker save` archive, or the \
         name of a docker or podman image. `program` then replaces the image's command. The following keys \
         require `image`.",
    ),
    ("entrypoint", "Replaces the entry point of the image, and discards its command."),
    ("user", "Replaces the user of the image: \"postgres\" or \"1000:1000\"."),
    ("working_dir", "Replaces the working directory of the image."),
    ("hostname", "The container's host name [default: the name of its host]."),
    ("init", "Whether an init process runs as PID 1 instead of the program."),
    (
        "mounts",
        "Local files to mount in the container, such as { \"/app\" = \"./src\" }. Writes go to a copy.",
    ),
    ("volumes", "Directories to create if the image lacks them."),
    ("tmpfs", "Directories that are empty at each start."),
    (
        "shared_volumes",
        "Mounts that several hosts share while they run, such as { \"/media\" = { name = \"media\" } }. Each has a `name` or a local \
         `source`, and optionally `subpath` and `nocopy`. The directory must exist when the host starts, unless `create` is true.",
    ),
    ("read_only_paths", "Mount points that are read-only. \"/\" stands for the image's own files."),
    (
        "wait_for_listener",
        "Whether the set-up waits for a listener on a port that the image or `expose` names, unless there is a `ready`.",
    ),
    ("expose", "TCP ports for `wait_for_listener`, besides those of the image."),
    ("group_add", "Supplementary groups of the container's user."),
    ("cap_add", "Capabilities to add to Docker's defaults."),
    ("cap_drop", "Capabilities to drop, or \"ALL\"."),
];
