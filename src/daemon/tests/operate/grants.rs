//! A user without privileges follows the advice of the error, once, and the node starts.

use super::{ISSUANCE, NETTING, ended, execute, node, user_and_host, uses_both_stores};
use crate::support::{Daemon, postgres};

/// The url of a new user on the database of `url`. Its name needs quotes.
async fn as_new_user(url: &str, name: &str) -> String {
    execute(url, &format!("DROP ROLE IF EXISTS \"{name}\"; CREATE ROLE \"{name}\" LOGIN")).await;
    url.replacen(&format!("//{}@", user_and_host(url).0), &format!("//{name}@"), 1)
}

/// The statements that end the error of a node which does not start.
fn advice(parts: &[&[(&str, &str)]], url: &str) -> String {
    let (code, said) = ended(node("grants", parts, url));
    assert_eq!(code, 1, "{said}");
    said[said.find("GRANT").unwrap_or_else(|| panic!("no advice: {said}"))..].to_owned()
}

#[tier::needs(postgres)]
#[tokio::test]
async fn the_advised_grants_are_enough() {
    for (number, (parts, revoke)) in [
        (ISSUANCE, "REVOKE CREATE ON SCHEMA public"),
        (NETTING, "REVOKE CREATE ON SCHEMA public"),
        (NETTING, "REVOKE ALL ON SCHEMA public"),
        (NETTING, "REVOKE ALL ON DATABASE operate_grants_3"),
    ]
    .into_iter()
    .enumerate()
    {
        let url = postgres(&format!("operate_grants_{number}")).await;
        execute(&url, &format!("{revoke} FROM PUBLIC")).await;
        let weak = as_new_user(&url, &format!("Weak-{number}")).await;
        execute(&url, &advice(&[parts], &weak)).await;
        uses_both_stores(&Daemon::spawn(node("grants", &[ISSUANCE, NETTING], &weak)), "in");
    }
}

#[tier::needs(postgres)]
#[tokio::test]
async fn the_grants_of_the_page_are_enough() {
    let url = postgres("operate_granted").await;
    execute(
        &url,
        "REVOKE ALL ON DATABASE operate_granted FROM PUBLIC; REVOKE ALL ON SCHEMA public FROM PUBLIC",
    )
    .await;
    let weak = as_new_user(&url, "operate_granted").await;
    let page = include_str!("../../../../docs/cluster/operate.md");
    let grants = crate::page::blocks::blocks(page).into_iter().find(|block| block.language == "sql").unwrap();
    execute(&url, &grants.text.replace("firedrill", "operate_granted")).await;
    uses_both_stores(&Daemon::spawn(node("granted", &[ISSUANCE, NETTING], &weak)), "in");
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_user_who_does_not_own_the_tables_is_told_to_act_as_their_owner() {
    let url = postgres("operate_owner").await;
    let (owner, other) = (as_new_user(&url, "first-owner").await, as_new_user(&url, "not-the-owner").await);
    execute(&url, "GRANT ALL ON DATABASE operate_owner TO PUBLIC; GRANT ALL ON SCHEMA public TO PUBLIC")
        .await;
    uses_both_stores(&Daemon::spawn(node("owner", &[ISSUANCE, NETTING], &owner)), "one");
    let (_, said) = ended(node("owner", &[NETTING], &other));
    let advice = &said[said.find("GRANT OWNER").unwrap_or_else(|| panic!("{said}"))..];
    execute(&url, &advice.replace("OWNER", "\"first-owner\"")).await;
    uses_both_stores(&Daemon::spawn(node("owner", &[ISSUANCE, NETTING], &other)), "two");
}
