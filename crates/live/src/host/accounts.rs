//! The users and groups of this machine, as `/etc/passwd` and `/etc/group` list them.

use std::fs;

/// The user that runs patrolint.
pub(crate) fn own_uid() -> u32 {
    rustix::process::geteuid().as_raw()
}

/// A user with the groups that decide what it may open.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Account {
    /// The user's number.
    pub uid: u32,
    /// The user's name, or its number if it has none.
    pub name: String,
    /// Its home directory.
    pub home: Option<String>,
    /// Its groups; `None` if the user is not in the local files.
    pub groups: Option<Vec<u32>>,
}

impl Account {
    /// The user with this number.
    pub fn of(uid: u32) -> Self {
        let read = |path| fs::read_to_string(path).unwrap_or_default();
        Self::parse(uid, &read("/etc/passwd"), &read("/etc/group"))
    }

    fn parse(uid: u32, passwd: &str, group: &str) -> Self {
        let Some(user) = records(passwd).find(|user| 6 <= user.len() && user[2].parse() == Ok(uid)) else {
            return Self { uid, name: uid.to_string(), home: None, groups: None };
        };
        let joined = records(group).filter(|group| 4 <= group.len() && group[3].split(',').any(|name| name == user[0]));
        let groups = joined.map(|group| group[2]).chain([user[3]]).filter_map(|gid| gid.parse().ok()).collect();
        Self { uid, name: user[0].to_owned(), home: Some(user[5].to_owned()), groups: Some(groups) }
    }
}

fn records(text: &str) -> impl Iterator<Item = Vec<&str>> {
    text.lines().map(|line| line.split(':').collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_has_its_own_group_and_those_that_list_it() {
        let passwd = "root:x:0:0:root:/root:/bin/bash\npostgres:x:101:104::/var/lib/postgresql:/bin/bash\n";
        let group = "ssl-cert:x:103:www,postgres\nadm:x:4:\npostgres:x:104:\n";
        assert_eq!(Account::parse(101, passwd, group).groups, Some(vec![103, 104]));
        assert_eq!(Account::parse(26, passwd, group), Account { uid: 26, name: "26".into(), home: None, groups: None });
    }
}
