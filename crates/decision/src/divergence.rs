//! Whether a rival in the leader race has WAL that the cluster has abandoned.

use patrolint_model::behaviour::Behaviour;
use patrolint_model::cluster::{MemberStatus, Raised, ReportedTimeline};

use crate::view::View;

/// How the WAL of a rival relates to `/history`, as far as the racing node looks at that.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Divergence {
    /// The rival is on the cluster's timeline, or may still catch up with it.
    None,
    /// The rival has replayed past the point where its timeline ended.
    PastSwitchpoint,
    /// The rival is on an old timeline whose end `/history` does not have. It has replayed up to this position, in bytes.
    UnknownSwitchpoint(i128),
    /// The rival reports no timeline.
    UnknownTimeline,
}

impl Divergence {
    /// What the node of `view` makes of a rival's answer.
    ///
    /// # Errors
    ///
    /// The timeline in the answer cannot be compared with a number.
    ///
    /// Source: patroni/ha.py, `Ha._is_healthiest_node`, 4.1.6.
    pub fn of(view: &View<'_>, status: &MemberStatus) -> Result<Self, Raised> {
        let checks_timeline = view.config.check_timeline && !view.config.standby_cluster;
        if !checks_timeline || !view.has(Behaviour::DivergedMembersAreIgnored) {
            return Ok(Self::None);
        }
        let MemberStatus::Reachable { timeline, replayed, .. } = status else { return Ok(Self::None) };
        let is_current = match timeline {
            // Python finds NaN neither behind a timeline nor on it.
            ReportedTimeline::Odd(_, text) if text == "nan" => false,
            ReportedTimeline::Known(number) | ReportedTimeline::Odd(number, _) => view.cluster.timeline <= *number,
            ReportedTimeline::Unknown(_) => return Ok(Self::UnknownTimeline),
            ReportedTimeline::Invalid(raised) => {
                return Err(Raised::new(raised.class, raised.text.replacen("'<'", "'>='", 1)));
            }
        };
        if is_current {
            return Ok(Self::None);
        }
        Ok(match timeline.as_key()?.and_then(|key| view.cluster.switchpoints.get(&key)) {
            Some(switchpoint) if switchpoint < replayed => Self::PastSwitchpoint,
            Some(_) => Self::None,
            None => Self::UnknownSwitchpoint(*replayed),
        })
    }

    /// Whether the rival has diverged for a node at the WAL position `lsn`.
    pub fn holds_for(self, lsn: i128) -> bool {
        match self {
            Self::None => false,
            // The node has passed the check of its own timeline, so its position is past the switchpoint.
            Self::UnknownSwitchpoint(replayed) => lsn < replayed,
            Self::PastSwitchpoint | Self::UnknownTimeline => true,
        }
    }
}
