//! A headless Chromium, controlled by its own protocol over a pipe: no driver, no port, nothing else to install.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use serde_json::{Value, json};

/// The names that Chromium has in `PATH`.
const NAMES: [&str; 4] = ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable"];
/// A browser that hangs is ended after this many seconds.
const PATIENCE_S: &str = "120";

/// A running browser with one page open.
pub(crate) struct Browser {
    child: Child,
    to: ChildStdin,
    from: BufReader<ChildStdout>,
    session: Option<String>,
    last: u64,
    /// What went wrong on the page, in its own words.
    pub(crate) errors: Vec<String>,
    folder: PathBuf,
}

fn find() -> PathBuf {
    let paths = std::env::var_os("PATH").unwrap_or_default();
    let mut all = std::env::split_paths(&paths).flat_map(|folder| NAMES.map(|name| folder.join(name)));
    all.find(|path| path.is_file()).expect("Chromium is not installed: run this test under .ci/servers")
}

impl Browser {
    /// Starts a browser of its own. `name` tells its folder from that of other tests.
    pub(crate) fn start(name: &str) -> Self {
        let path = find();
        let folder =
            Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("chromium-{name}-{}", std::process::id()));
        std::fs::create_dir_all(&folder).expect("a folder can be made");
        // Chromium reads its commands from descriptor 3 and answers on 4.
        let mut command = Command::new("bash");
        command
            .args(["-c", r#"exec timeout -k 1 "$@" 3<&0 4>&1 </dev/null >/dev/null"#, "bash", PATIENCE_S])
            .arg(path)
            .args(["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync"])
            .args([
                "--disable-background-networking",
                "--disable-component-update",
                "--remote-debugging-pipe",
            ])
            .args(["--window-size=1440,1000", "--hide-scrollbars"])
            .arg(format!("--user-data-dir={}", folder.display()));
        if is_root() {
            command.arg("--no-sandbox");
        }
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut child = command.spawn().expect("bash starts");
        let (to, from) = (child.stdin.take().expect("piped"), child.stdout.take().expect("piped"));
        let from = BufReader::new(from);
        let mut browser = Self { child, to, from, session: None, last: 0, errors: Vec::new(), folder };
        let target = browser.call("Target.createTarget", &json!({ "url": "about:blank" }));
        let attach = json!({ "targetId": target["targetId"], "flatten": true });
        let session = browser.call("Target.attachToTarget", &attach);
        browser.session = session["sessionId"].as_str().map(str::to_owned);
        for domain in ["Page", "Runtime", "Log"] {
            browser.call(&format!("{domain}.enable"), &json!({}));
        }
        browser
    }

    /// Opens a page from its text, with this behind its address, and waits until it has drawn itself.
    pub(crate) fn open(&mut self, name: &str, html: &str, hash: &str) {
        let path = self.folder.join(format!("{name}.html"));
        std::fs::write(&path, html).expect("a page can be written");
        // A change of the hash alone would load nothing.
        self.call("Page.navigate", &json!({ "url": "about:blank" }));
        self.call("Page.navigate", &json!({ "url": format!("file://{}{hash}", path.display()) }));
        self.ask(
            "new Promise((done) => { const look = () => (document.readyState === 'complete' && document.querySelector('main') \
             ? requestAnimationFrame(() => requestAnimationFrame(() => done(true))) : setTimeout(look, 10)); look(); })",
        );
    }

    /// The value of an expression on the page; waits for a promise.
    #[track_caller]
    pub(crate) fn ask(&mut self, expression: &str) -> Value {
        let parameters = json!({ "expression": expression, "awaitPromise": true, "returnByValue": true });
        let answer = self.call("Runtime.evaluate", &parameters);
        assert!(answer["exceptionDetails"].is_null(), "{expression}: {}", answer["exceptionDetails"]);
        answer["result"]["value"].clone()
    }

    /// Waits for the page to draw what has changed.
    pub(crate) fn settle(&mut self) {
        self.ask(
            "new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => done(true))))",
        );
    }

    /// Moves the mouse there, as a person does.
    pub(crate) fn hover(&mut self, (x, y): (f64, f64)) {
        self.mouse("mouseMoved", (x, y), 0);
        self.settle();
    }

    /// Clicks there.
    pub(crate) fn click(&mut self, at: (f64, f64)) {
        self.mouse("mouseMoved", at, 0);
        self.mouse("mousePressed", at, 1);
        self.mouse("mouseReleased", at, 1);
        self.settle();
    }

    fn mouse(&mut self, kind: &str, (x, y): (f64, f64), clicks: u8) {
        let button = if clicks == 0 { "none" } else { "left" };
        let event = json!({ "type": kind, "x": x, "y": y, "button": button, "clickCount": clicks });
        self.call("Input.dispatchMouseEvent", &event);
    }

    /// Types a text where the cursor is.
    pub(crate) fn write(&mut self, text: &str) {
        self.call("Input.insertText", &json!({ "text": text }));
        self.settle();
    }

    /// Presses a key by its name.
    pub(crate) fn press(&mut self, key: &str) {
        for kind in ["keyDown", "keyUp"] {
            self.call("Input.dispatchKeyEvent", &json!({ "type": kind, "key": key }));
        }
        self.settle();
    }

    /// What the page looks like, as a PNG in base64.
    pub(crate) fn picture(&mut self) -> String {
        let answer = self.call("Page.captureScreenshot", &json!({ "format": "png" }));
        answer["data"].as_str().unwrap_or_default().to_owned()
    }

    /// Sends a command and waits for its answer; keeps what the page complains of meanwhile.
    #[track_caller]
    fn call(&mut self, method: &str, parameters: &Value) -> Value {
        self.last += 1;
        let mut message = json!({ "id": self.last, "method": method, "params": parameters });
        if let Some(session) = &self.session {
            message["sessionId"] = json!(session);
        }
        self.to.write_all(format!("{message}\0").as_bytes()).expect("the browser listens");
        loop {
            let mut text = Vec::new();
            let read = self.from.read_until(0, &mut text).expect("the browser answers");
            assert!(read > 0, "the browser has ended before it answered {method}");
            text.pop();
            let answer: Value = serde_json::from_slice(&text).expect("the browser speaks JSON");
            if answer["id"] == json!(self.last) {
                assert!(answer["error"].is_null(), "{method}: {}", answer["error"]);
                return answer["result"].clone();
            }
            self.listen(&answer);
        }
    }

    fn listen(&mut self, event: &Value) {
        let parameters = &event["params"];
        let is_error = match event["method"].as_str().unwrap_or_default() {
            "Runtime.exceptionThrown" => true,
            "Runtime.consoleAPICalled" => ["error", "warning"].iter().any(|kind| parameters["type"] == *kind),
            "Log.entryAdded" => parameters["entry"]["level"] == "error",
            _ => false,
        };
        if is_error {
            self.errors.push(parameters.to_string());
        }
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        // Without somebody to listen to, it ends by itself; it may have already.
        let _ = self.to.write_all(b"{\"id\":0,\"method\":\"Browser.close\"}\0");
        let _ = self.child.wait();
        let _ = std::fs::remove_dir_all(&self.folder);
    }
}

/// Chromium refuses to run as root with its sandbox.
fn is_root() -> bool {
    let output = Command::new("id").arg("-u").output().expect("id runs");
    output.stdout.trim_ascii() == b"0"
}
