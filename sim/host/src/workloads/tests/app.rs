//! A web service for notes, with a JSON API and HTML forms. It has switches for bugs, and for habits that are none.

use std::collections::BTreeMap;

use firedrill_world::{Duration, Instant, Rng, Seed};
use serde_json::{Value, json};

use super::{DRILL, Moment, Server, response};
use crate::workloads::http::{Headers, Request, Response};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Switch {
    /// A fault makes a like succeed without effect.
    LosesLikes,
    /// A fault comes between a note and its tag.
    HalfNotes,
    DoublesNotes,
    DoublesLikes,
    /// A fault makes a deletion succeed without effect.
    LosesDeletions,
    /// After the first fault, no like is ever stored again.
    StaysBroken,
    /// Everything is gone at the end of the drill, also the data of the set-up.
    Wipes,

    /// `/recent` shows only this many notes, the newest or the oldest.
    NewestOnly(usize),
    OldestOnly(usize),
    /// Notes appear in lists only after this many seconds.
    Lags(u64),
    /// Sessions last ten minutes, and the drill longer.
    SessionsExpire,
    SessionsInMemory,
    /// A field of each note changes for good during the drill.
    Upgrades,
    /// Only this account exists, and nobody can sign up.
    OnlyAccount(&'static str),
    Throttles,
}

#[derive(Clone)]
struct Note {
    user: usize,
    title: String,
    tag: Option<String>,
    likes: u64,
    created: Instant,
}

pub(super) struct App {
    switches: Vec<Switch>,
    rng: Rng,
    users: Vec<String>,
    sessions: BTreeMap<String, (usize, Instant)>,
    notes: BTreeMap<u64, Note>,
    last_id: u64,
    /// Changes the order of a list with each start.
    starts: usize,
    is_broken: bool,
    is_wiped: bool,
    last_request: Instant,
    pub(super) requests: Vec<Request>,
}

impl App {
    pub(super) fn new(seed: u64, switches: &[Switch]) -> Self {
        let account = |switch: &Switch| {
            if let Switch::OnlyAccount(name) = switch { Some(name.to_string()) } else { None }
        };

        Self {
            switches: switches.to_vec(),
            rng: Seed::from_u64(seed).rng(),
            users: switches.iter().filter_map(account).collect(),
            sessions: BTreeMap::new(),
            notes: BTreeMap::new(),
            last_id: 0,
            starts: 0,
            is_broken: false,
            is_wiped: false,
            last_request: Instant::ZERO,
            requests: Vec::new(),
        }
    }

    fn has(&self, switch: Switch) -> bool {
        self.switches.contains(&switch)
    }

    fn listed(&self, now: Instant) -> Vec<(u64, Note)> {
        let mut notes: Vec<(u64, Note)> = self.notes.clone().into_iter().collect();
        for switch in &self.switches {
            if let Switch::Lags(seconds) = switch {
                notes.retain(|(_, note)| now.since(note.created).as_secs() >= *seconds);
            }
        }
        notes
    }

    fn recent(&self, now: Instant) -> Vec<(u64, Note)> {
        let mut notes = self.listed(now);
        for switch in &self.switches {
            if let Switch::NewestOnly(count) = switch {
                notes.drain(..notes.len().saturating_sub(*count));
            } else if let Switch::OldestOnly(count) = switch {
                notes.truncate(*count);
            }
        }
        notes
    }

    fn sign_in(&mut self, user: usize, now: Instant) -> Response {
        let session = format!("s+{:016x}==", self.rng.u64());
        self.sessions.insert(session.clone(), (user, now));

        let headers = Headers(vec![("Set-Cookie".to_owned(), format!("sid={session}; Path=/"))]);
        Response { headers, ..response(200, json!({ "id": user + 1, "token": session })) }
    }

    fn create(&mut self, user: usize, title: &str, moment: Moment, is_struck: bool) -> Option<u64> {
        let is_half = is_struck && self.has(Switch::HalfNotes);
        let tag = (!is_half).then(|| "urgent".to_owned());

        for _ in 0..=u32::from(is_struck && self.has(Switch::DoublesNotes)) {
            self.last_id += 1;
            let note =
                Note { user, title: title.to_owned(), tag: tag.clone(), likes: 0, created: moment.now };
            self.notes.insert(self.last_id, note);
        }
        (!is_half).then_some(self.last_id)
    }

    fn show(&self, id: u64, note: &Note, moment: Moment) -> Value {
        let mut flags = ["a", "b", "c"];
        flags.rotate_left(self.starts % 3);
        let is_upgraded = self.has(Switch::Upgrades) && moment.in_drill > Some(DRILL / 2);

        json!({
            "id": id, "user_id": note.user + 1, "title": note.title, "tag": note.tag, "likes": note.likes, "flags": flags,
            "start": self.starts, "age": moment.now.since(note.created).as_secs(), "schema": 1 + u8::from(is_upgraded),
        })
    }

    fn route(&mut self, request: &Request, moment: Moment, is_struck: bool) -> Option<Response> {
        let text = String::from_utf8_lossy(&request.body);
        let field = |name: &str| {
            let of_form = || text.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
            let of_form = || {
                Some(
                    percent_encoding::percent_decode_str(&of_form()?.replace('+', " "))
                        .decode_utf8_lossy()
                        .into_owned(),
                )
            };
            let json = serde_json::from_str::<Value>(&text).ok();
            json.and_then(|json| Some(json[name].as_str()?.to_owned())).or_else(of_form).unwrap_or_default()
        };
        let path: Vec<&str> = request.path().split('/').skip(1).collect();

        let known = self.users.iter().position(|user| *user == field("username"));
        match (path[0], known) {
            ("users", None) if !self.switches.iter().any(|it| matches!(it, Switch::OnlyAccount(_))) => {
                self.users.push(field("username"));
                return Some(self.sign_in(self.users.len() - 1, moment.now));
            }
            ("enter", Some(user)) => return Some(self.sign_in(user, moment.now)),
            ("users", _) => return Some(response(409, "taken")),
            ("enter", None) => return Some(response(401, "unknown user")),
            _ => {}
        }

        let bearer = request.headers.get("authorization").and_then(|value| value.strip_prefix("Bearer "));
        let session =
            bearer.or_else(|| request.headers.get("cookie")?.rsplit("sid=").next()).unwrap_or_default();
        let is_valid =
            |since| !self.has(Switch::SessionsExpire) || moment.now.since(since) < Duration::from_secs(600);
        let Some((user, _)) = self.sessions.get(session).copied().filter(|(_, since)| is_valid(*since))
        else {
            return Some(response(401, "sign in"));
        };

        let csrf = format!("c/{}", &session[2..]);
        let id = path
            .get(1)
            .and_then(|id| id.parse().ok())
            .filter(|id| self.notes.get(id).is_some_and(|it| it.user == user));
        Some(match (request.method.as_str(), path[0], id) {
            ("GET", "page", _) => {
                let row =
                    |(id, note): &(u64, Note)| format!("<li><a href=\"/notes/{id}\">{}</a>", note.title);
                let rows: String = self.recent(moment.now).iter().map(row).collect();
                let is_cut = self.recent(moment.now).len() < self.listed(moment.now).len();
                let rows = rows + if is_cut { "<a href=\"?page=2\">more</a>" } else { "" };
                let token = csrf.replace('/', "&#x2F;");
                response(
                    200,
                    format!("<title>Notes</title><input name=\"csrf\" value=\"{token}\"><ul>{rows}</ul>"),
                )
            }
            ("POST", "page", _) if field("csrf") != csrf => response(403, "bad token"),
            ("POST", "page", _) if field("due").contains(char::is_alphabetic) => response(422, "not a date"),
            ("POST", "page", _) => {
                self.create(user, &field("title"), moment, is_struck)?;
                Response {
                    headers: Headers(vec![("Location".to_owned(), "/page".to_owned())]),
                    ..response(303, "")
                }
            }
            ("GET", "recent", _) => {
                let notes: Vec<Value> =
                    self.recent(moment.now).iter().map(|(id, it)| self.show(*id, it, moment)).collect();
                response(
                    200,
                    json!({ "total": self.notes.len(), "has_more": self.notes.len() > 40, "notes": notes }),
                )
            }
            ("GET", "mine", _) => {
                let own = self.listed(moment.now).into_iter().filter(|(_, note)| note.user == user);
                response(
                    200,
                    Value::from_iter(own.map(|(id, note)| json!({ "id": id, "title": note.title }))),
                )
            }
            ("POST", "new", _)
                if ["kind_id", "state_id"].iter().any(|name| !["", "1"].contains(&&*field(name))) =>
            {
                response(422, "no such kind or state")
            }
            ("POST", "new", _) => {
                response(201, json!({ "id": self.create(user, &field("title"), moment, is_struck)? }))
            }
            ("GET", "notes", Some(id)) => response(200, self.show(id, &self.notes[&id], moment)),
            ("POST", "notes", Some(id)) => {
                let is_lost = is_struck && self.has(Switch::LosesLikes) || self.is_broken;
                let times =
                    if is_lost { 0 } else { 1 + u64::from(is_struck && self.has(Switch::DoublesLikes)) };
                self.notes.get_mut(&id).unwrap().likes += times;
                response(200, "{}")
            }
            ("DELETE", "notes", Some(id)) => {
                if !(is_struck && self.has(Switch::LosesDeletions)) {
                    self.notes.remove(&id);
                }
                response(200, "{}")
            }
            _ => response(404, "no such note"),
        })
    }
}

impl Server for App {
    /// During the drill, a tenth of the requests is lost, a tenth loses its answer, and a fifth meets a bug, if there is one.
    fn serve(&mut self, request: &Request, moment: Moment) -> Option<Response> {
        self.requests.push(request.clone());
        if self.has(Switch::Throttles) && moment.now.since(self.last_request) < Duration::from_millis(20) {
            return Some(response(429, "slow down"));
        }
        self.last_request = moment.now;

        if self.has(Switch::Wipes)
            && moment.in_drill >= Some(DRILL)
            && !std::mem::replace(&mut self.is_wiped, true)
        {
            self.notes.clear();
        }

        let luck = if moment.has_faults { self.rng.between(0, 9) } else { 9 };
        self.is_broken |= luck == 0 && self.has(Switch::StaysBroken);
        if luck == 0 {
            return Some(response(503, "try again"));
        }
        self.route(request, moment, luck == 2 || luck == 3).filter(|_| luck != 1)
    }

    fn restart(&mut self) {
        self.starts += 1;
        if self.has(Switch::SessionsInMemory) {
            self.sessions.clear();
        }
    }

    fn drill_lasts(&self) -> Duration {
        if self.has(Switch::SessionsExpire) { DRILL * 24 } else { DRILL }
    }
}

/// Records requests as a browser does, against an empty application in which all ids begin with 1.
pub(super) struct Recorder {
    app: App,
    entries: Vec<Value>,
    pub(super) headers: Vec<(String, String)>,
}

impl Recorder {
    pub(super) fn new(switches: &[Switch]) -> Self {
        Self { app: App::new(99, switches), entries: Vec::new(), headers: Vec::new() }
    }

    pub(super) fn send(&mut self, method: &str, target: &str, body: &str) -> Response {
        let mut headers = self.headers.clone();
        let content_type =
            if body.starts_with('{') { "application/json" } else { "application/x-www-form-urlencoded" };
        headers.extend((!body.is_empty()).then(|| ("Content-Type".to_owned(), content_type.to_owned())));

        let request = Request {
            method: method.into(),
            target: target.into(),
            headers: Headers(headers),
            body: body.into(),
        };
        let answer = self
            .app
            .serve(&request, Moment { now: Instant::ZERO, in_drill: None, has_faults: false })
            .unwrap();

        let fields = |headers: &Headers| {
            Value::from_iter(headers.0.iter().map(|(name, value)| json!({ "name": name, "value": value })))
        };
        self.entries.push(json!({
            "request": {
                "method": method, "url": format!("http://localhost:3000{target}"), "headers": fields(&request.headers),
                "postData": { "text": body },
            },
            "response": { "status": answer.status, "headers": fields(&answer.headers), "content": { "text": answer.text() } },
        }));
        answer
    }

    pub(super) fn har(&self) -> Value {
        json!({ "log": { "entries": self.entries } })
    }
}

/// A visit of the API, with a bearer token. `entrance` signs up or logs in.
pub(super) fn api_visit(entrance: &str, switches: &[Switch]) -> Value {
    let mut recorder = Recorder::new(switches);
    let account = recorder
        .send("POST", entrance, r#"{"username": "alice", "password": "correct horse"}"#)
        .json()
        .unwrap();
    recorder
        .headers
        .push(("Authorization".to_owned(), format!("Bearer {}", account["token"].as_str().unwrap())));

    recorder.send("POST", "/new", r#"{"title": "Café au lait"}"#);
    recorder.send("POST", "/new", r#"{"title": "Call Bob"}"#);
    recorder.send("POST", "/notes/1", "");
    recorder.send("DELETE", "/notes/2", "");
    for read in ["/mine", "/notes/1", "/recent?page=1"] {
        recorder.send("GET", read, "");
    }
    recorder.har()
}

/// A visit of the HTML forms, with a cookie and a CSRF token.
pub(super) fn form_visit() -> Value {
    let mut recorder = Recorder::new(&[]);
    let account = recorder.send("POST", "/users", "username=alice&password=correct+horse");
    let (_, session) = account.cookies().next().unwrap();
    recorder.headers.push(("Cookie".to_owned(), format!("theme=dark; sid={session}")));

    let token = format!("c%2F{}", session[2..].replace('=', "%3D"));
    recorder.send("GET", "/page", "");
    for title in ["Buy+milk", "Call+Bob"] {
        recorder.send("POST", "/page", &format!("csrf={token}&title={title}"));
        recorder.send("GET", "/page", "");
    }
    recorder.send("DELETE", "/notes/2", "");
    recorder.send("GET", "/page", "");
    recorder.har()
}
