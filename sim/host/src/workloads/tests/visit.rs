//! `[visit]` against an application with bugs and harmless habits that can be switched on.

use firedrill::scenario::stack::BuiltInCheck::{
    self, NewVisit, UserReturns, WritesAppearOnce, WritesAreWhole, WritesLast,
};
use serde_json::Value;

use super::app::{App, Switch, api_visit, form_visit};
use super::{Outcome, Scratch, play};

fn visit_with(har: &Value, keys: &str, app: &mut App) -> Outcome {
    let file = Scratch::new(har.to_string().as_bytes());
    play(&format!("[visit]\nhar = {:?}\n{keys}", file.0), app)
}

fn visit(har: &Value, seed: u64, switches: &[Switch]) -> Outcome {
    visit_with(har, "", &mut App::new(seed, switches))
}

fn sign_up() -> Value {
    api_visit("/users", &[])
}

/// The checks that fail for any of a few seeds.
fn failed(har: &Value, switches: &[Switch]) -> Vec<BuiltInCheck> {
    let mut all: Vec<BuiltInCheck> = (0..4).flat_map(|seed| visit(har, seed, switches).failed()).collect();
    all.sort();
    all.dedup();
    all
}

#[test]
fn a_correct_service_passes_and_what_was_learned_is_shown() {
    let outcome = visit(&sign_up(), 0, &[]);
    assert_eq!(
        outcome.held,
        [NewVisit, WritesLast, WritesAreWhole, WritesAppearOnce, UserReturns],
        "{outcome:?}"
    );
    assert_eq!(outcome.warnings, [] as [&str; 0]);

    let [sign_up, _, _, like, _, _, note, ..] = &outcome.learned.requests[..] else { panic!("{outcome:?}") };
    assert_eq!(
        [&sign_up.fresh, &sign_up.carried, &note.judged, &note.varying].map(|names| names.join(" ")),
        ["\"alice\"", "cookie sid", "(status) flags likes schema tag title", "age id start user_id"]
    );
    assert_eq!(like.shown_by, [7, 8]);
}

#[tier::ci]
#[test]
fn each_bug_fails_its_own_check() {
    let api = sign_up();
    assert_eq!(failed(&api, &[Switch::LosesLikes]), [WritesLast]);
    assert_eq!(failed(&api, &[Switch::LosesDeletions]), [WritesLast]);
    assert_eq!(failed(&api, &[Switch::HalfNotes]), [WritesAreWhole]);
    assert_eq!(failed(&api, &[Switch::DoublesLikes]), [WritesAppearOnce]);
    assert!(failed(&api, &[Switch::DoublesNotes]).contains(&WritesAppearOnce));
    assert!(failed(&api, &[Switch::StaysBroken]).contains(&NewVisit));
    assert!(failed(&api, &[Switch::Wipes]).contains(&WritesLast));
}

#[tier::ci]
#[test]
fn habits_that_are_no_bugs_fail_nothing_and_hide_no_bug() {
    let api = sign_up();
    for habit in [
        Switch::NewestOnly(5),
        Switch::NewestOnly(22),
        Switch::OldestOnly(22),
        Switch::Lags(12),
        Switch::Upgrades,
        Switch::Throttles,
    ] {
        assert_eq!(failed(&api, &[habit]), [], "{habit:?}");
        assert_eq!(failed(&api, &[habit, Switch::LosesLikes]), [WritesLast], "{habit:?}");
    }
}

#[tier::ci]
#[test]
fn what_has_an_innocent_explanation_is_reported_as_not_judged() {
    for (habit, warning) in [
        (Switch::NewestOnly(22), "its list is longer than a page"),
        (Switch::Upgrades, "it has changed for new visits too"),
        (Switch::SessionsExpire, "their sessions are gone"),
    ] {
        let outcome = visit(&sign_up(), 0, &[habit]);
        assert!(outcome.failed().is_empty() && outcome.has_warning(warning), "{habit:?}: {outcome:?}");
    }

    let outcome = visit(&sign_up(), 0, &[Switch::SessionsInMemory, Switch::LosesLikes]);
    assert_eq!(outcome.held, [NewVisit, UserReturns]);
    assert!(outcome.has_warning("kept in memory") && outcome.has_warning("writes are not judged"));
}

#[test]
fn ids_that_only_look_like_the_id_of_the_account_are_sent_as_recorded() {
    let mut har = sign_up();
    har["log"]["entries"][2]["request"]["postData"]["text"] =
        r#"{"title": "Call Bob", "kind_id": "1", "state_id": "1"}"#.into();

    assert_eq!(failed(&har, &[Switch::LosesLikes]), [WritesLast]);
}

#[test]
fn a_value_that_is_carried_from_the_wrong_place_is_sent_as_recorded() {
    let mut har = form_visit();
    let entries = &mut har["log"]["entries"];

    // The simulated page has its title where the recorded one has the date.
    let page = entries[1]["response"]["content"]["text"].as_str().unwrap().replace("Notes", "2027-01-04");
    entries[1]["response"]["content"]["text"] = page.into();
    let form = entries[2]["request"]["postData"]["text"].as_str().unwrap().to_owned() + "&due=2027-01-04";
    entries[2]["request"]["postData"]["text"] = form.into();

    assert_eq!(failed(&har, &[Switch::LosesDeletions]), [WritesLast]);
}

#[test]
fn forms_are_played_with_their_cookies_tokens_and_links() {
    let mut forms = form_visit();
    assert_eq!(failed(&forms, &[]), []);
    assert_eq!(failed(&forms, &[Switch::NewestOnly(18)]), []);
    assert_eq!(failed(&forms, &[Switch::LosesDeletions]), [WritesLast]);
    assert!(failed(&forms, &[Switch::Wipes]).contains(&WritesLast));

    // The name of a cookie may depend on the installation.
    let renamed = serde_json::from_str(&forms.to_string().replace("sid=", "sid_4f2a=")).unwrap();
    assert_eq!(failed(&renamed, &[Switch::LosesDeletions]), [WritesLast]);

    // Chrome removes cookies unless it is told to save them.
    for entry in forms["log"]["entries"].as_array_mut().unwrap() {
        for side in ["request", "response"] {
            let headers = entry[side]["headers"].as_array_mut().unwrap();
            headers.retain(|header| !header["name"].as_str().unwrap().ends_with("Cookie"));
        }
    }
    assert_eq!(failed(&forms, &[Switch::LosesDeletions]), [WritesLast]);
}

#[test]
fn a_new_visit_that_finds_no_room_on_the_first_page_is_not_judged() {
    let outcome = visit(&form_visit(), 0, &[Switch::OldestOnly(20)]);

    assert_eq!(outcome.held, [WritesLast, WritesAreWhole, WritesAppearOnce, UserReturns], "{outcome:?}");
    assert!(outcome.has_warning("new visits are not judged"));
}

#[test]
fn a_name_that_has_to_exist_is_kept_by_trial() {
    let account = [Switch::OnlyAccount("alice")];
    let login = api_visit("/enter", &account);

    let outcome = visit(&login, 0, &account);
    assert_eq!((outcome.failed(), &outcome.learned.requests[0].fresh), (vec![], &vec![]));
    assert_eq!(failed(&login, &[account[0], Switch::HalfNotes]), [WritesAreWhole]);
}

#[test]
fn a_visit_that_does_not_work_without_faults_names_its_first_request_that_differs() {
    let login = api_visit("/enter", &[Switch::OnlyAccount("alice")]);
    let why = visit(&login, 0, &[Switch::OnlyAccount("bob")]).setup_failure.unwrap();
    assert!(
        why.contains(
            "request 1 (`POST /enter`) gets status 401 instead of 200: unknown user; if it needs an account"
        ),
        "{why}"
    );

    let why = visit_with(&sign_up(), "fixed = ['alice']", &mut App::new(0, &[])).setup_failure.unwrap();
    assert!(why.contains("request 1 (`POST /users`) gets status 409") && why.contains("`fresh`"), "{why}");
}

#[test]
fn the_user_can_correct_what_is_played_and_judged() {
    let mut app = App::new(0, &[Switch::LosesLikes]);
    let outcome =
        visit_with(&sign_up(), "ignore = ['likes']\nskip = ['GET /recent']\nfixed = ['Call Bob']", &mut app);

    assert_eq!(outcome.failed(), []);
    assert!(outcome.has_warning("no read shows the effect: request 4"), "{outcome:?}");
    assert_eq!(outcome.learned.left_out, [("named by `skip`".to_owned(), 1)]);
    assert!(app.requests.iter().all(|request| !request.target.starts_with("/recent")));
    assert_eq!(outcome.learned.requests[2].fresh, [] as [&str; 0]);
}

#[test]
fn a_correction_that_matches_nothing_gets_a_warning() {
    let keys = "ignore = ['lieks', 'title']\nreads = ['POST /serach']\nskip = ['GET /recent']";
    let outcome = visit_with(&sign_up(), keys, &mut App::new(0, &[]));

    assert!(
        outcome.has_warning("\"lieks\" of `ignore`") && outcome.has_warning("\"POST /serach\" of `reads`"),
        "{outcome:?}"
    );
    assert!(!outcome.has_warning("\"title\" of") && !outcome.has_warning("of `skip`"), "{outcome:?}");
}

proptest::proptest! {
    #![proptest_config(proptest::test_runner::Config::with_cases(16))]

    #[tier::ci]
    #[test]
    fn no_page_size_makes_a_correct_service_fail(seed in 0..1_000_u64, size in 1..45_usize, is_newest: bool, is_form: bool) {
        // A page that has no room for a visit's own notes has no link to them either.
        let habit = if is_newest || is_form { Switch::NewestOnly(size + 1) } else { Switch::OldestOnly(size + 1) };
        let har = if is_form { form_visit() } else { sign_up() };

        let outcome = visit(&har, seed, &[habit]);
        proptest::prop_assert!(outcome.failed().is_empty(), "{outcome:?}");
    }
}
