//! What the output of `df` in a ticket shows.

/// How full the fullest volume is, in percent. Which volume holds the data is often unknown, so only the fullest one is kept.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct DiskUsage {
    bytes: Option<u8>,
    inodes: Option<u8>,
}

impl DiskUsage {
    /// Reads the tables of `df` and `df -i`; `None`: there is none.
    pub(crate) fn of(lines: &[&str]) -> Option<Self> {
        let (mut usage, mut counts_inodes) = (Self::default(), None);
        for line in lines {
            let words: Vec<&str> = line.split_whitespace().collect();
            let percent = words.iter().find_map(|word| word.strip_suffix('%')?.parse::<u8>().ok());
            match (counts_inodes, percent) {
                _ if words.first() == Some(&"Filesystem") => counts_inodes = Some(words.contains(&"IUse%")),
                (Some(true), Some(_)) => usage.inodes = usage.inodes.max(percent),
                (Some(false), Some(_)) => usage.bytes = usage.bytes.max(percent),
                // A long device name has a line of its own, and some file systems have no percentage.
                _ if words.len() == 1 || words.contains(&"-") => {}
                _ => counts_inodes = None,
            }
        }
        (usage != Self::default()).then_some(usage)
    }

    /// The fields of the event `ticket.df`.
    pub(crate) fn fields(self) -> [(&'static str, Option<String>); 2] {
        [("bytes", self.bytes), ("inodes", self.inodes)].map(|(name, percent)| (name, percent.map(|it| it.to_string())))
    }
}
