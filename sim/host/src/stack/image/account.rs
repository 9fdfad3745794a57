//! Resolves `USER` or `USER:GROUP` with the account files of an image, as the OCI image specification says.

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Account {
    pub(super) uid: u32,
    pub(super) gid: u32,
    pub(super) groups: Vec<u32>,
    pub(super) home: String,
}

/// The lines of `passwd` or `group` that have at least a name, a password, an ID and one more field.
fn records(file: &str) -> impl Iterator<Item = Vec<&str>> {
    file.lines().map(|line| line.split(':').collect::<Vec<_>>()).filter(|fields| fields.len() >= 4)
}

/// The ID that a name or a number stands for, and its record. A number needs none.
fn find<'f>(wanted: &str, file: &'f str) -> Option<(u32, Option<Vec<&'f str>>)> {
    if let Ok(id) = wanted.parse() {
        return Some((id, records(file).find(|fields| fields[2].parse() == Ok(id))));
    }
    let record = records(file).find(|fields| fields[0] == wanted)?;
    Some((record[2].parse().ok()?, Some(record)))
}

impl Account {
    pub(super) fn find(written: &str, passwd: &str, group_file: &str) -> Result<Self, String> {
        let unknown =
            |name: &str, file: &str| format!("{file} of the image has no `{name}`; write a number in `user`");
        let (user, group) = written.split_once(':').unwrap_or((written, ""));
        let user = if user.is_empty() { "0" } else { user };

        let (uid, record) = find(user, passwd).ok_or_else(|| unknown(user, "/etc/passwd"))?;
        let field = |index: usize| record.as_ref()?.get(index).copied();
        let home = field(5).unwrap_or("/").to_owned();

        if !group.is_empty() {
            let (gid, _) = find(group, group_file).ok_or_else(|| unknown(group, "/etc/group"))?;
            return Ok(Self { uid, gid, groups: vec![gid], home });
        }

        let gid = field(3).and_then(|gid| gid.parse().ok()).unwrap_or(0);
        let memberships =
            records(group_file).filter(|fields| fields[3].split(',').any(|member| Some(member) == field(0)));
        let mut groups: Vec<u32> =
            memberships.filter_map(|fields| fields[2].parse().ok()).chain([gid]).collect();
        groups.sort_unstable();
        groups.dedup();
        Ok(Self { uid, gid, groups, home })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn numbers_hold_whatever_the_files_say(passwd in "[a7:,\n]{0,40}", group in "[a7:,\n]{0,40}") {
            let account = Account::find("7", &passwd, &group).unwrap();
            prop_assert!(account.uid == 7 && account.groups.contains(&account.gid));
            prop_assert_eq!(Account::find("7:8", &passwd, &group).unwrap().groups, [8]);
        }
    }
}
