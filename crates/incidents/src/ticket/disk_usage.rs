//! What the output of `df` in a ticket shows.

use patrolint_model::syntax::prompt::typed_command;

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

/// A volume without room for another byte or file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FullVolume {
    /// The host in the prompt of `df`.
    pub host: Option<String>,
    pub mount_point: String,
}

impl FullVolume {
    /// Those in the tables of `df`. An image, such as that of a snap or a DVD, is always full.
    pub(crate) fn all_in(lines: &[&str]) -> Vec<Self> {
        const MAX_VOLUMES: usize = 10;
        let outputs = lines.chunk_by(|_, next| typed_command(next).is_none());
        let volumes = outputs.flat_map(|output| {
            let rows = output.iter().skip_while(|line| !line.trim_start().starts_with("Filesystem"));
            rows.filter_map(|row| match Vec::from_iter(row.split_whitespace())[..] {
                [device, ..] if device.starts_with("/dev/loop") || device.starts_with("/dev/sr") => None,
                [.., "100%", path] if is_plain_path(path) && !path.starts_with("/snap/") => {
                    Some(Self { host: host_of_df(output[0]).map(str::to_owned), mount_point: path.to_owned() })
                }
                _ => None,
            })
        });
        volumes.take(MAX_VOLUMES).collect()
    }
}

/// The host in a prompt such as `[root@pg2 ~]# df -h`. After `ssh` or `kubectl exec`, the output is that of another host.
fn host_of_df(line: &str) -> Option<&str> {
    typed_command(line).filter(|command| command.trim_start_matches("sudo ").starts_with("df"))?;
    line.split_once('@')?.1.split([':', ' ', ']', '$', '#']).next()
}

fn is_plain_path(word: &str) -> bool {
    word.starts_with('/') && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-./".contains(&byte))
}
