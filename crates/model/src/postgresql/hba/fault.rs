//! Why PostgreSQL refuses a line.

use std::ops::Range;

use crate::postgresql::hba::method::Method;

/// Why PostgreSQL refuses a line, and where.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// What is wrong.
    pub fault: Fault,
    /// The place of the field, or of the whole line where a field is missing.
    pub place: Range<usize>,
}

impl Refusal {
    pub(super) fn new(fault: Fault, place: Range<usize>) -> Self {
        Self { fault, place }
    }
}

/// The parts of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// `host` and the like.
    Connection,
    /// The databases.
    Database,
    /// The roles.
    Role,
    /// The client's address.
    Address,
    /// The mask of an address without a length.
    Mask,
    /// The method of authentication.
    Method,
    /// In `pg_ident.conf`: the name of the map.
    Map,
    /// In `pg_ident.conf`: the user as the operating system or the certificate names it.
    SystemUser,
}

/// What is wrong with a line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// A value is longer than PostgreSQL reads.
    TooLong,
    /// The line ends before this part.
    Missing(Part),
    /// This part has several values and may have one.
    Several(Part),
    /// There is no such type of connection.
    Connection,
    /// It is no address, and a host name takes no mask.
    NameWithMask,
    /// What stands behind the slash is no length of a mask for such an address.
    MaskLength,
    /// It is no mask.
    Mask,
    /// Address and mask are of different families.
    MaskOfOtherFamily,
    /// A regular expression that is none.
    Pattern,
    /// There is no such method.
    Method,
    /// The method is for TCP.
    NotOnSocket,
    /// The method is for Unix sockets.
    OnlyOnSocket,
    /// The method requires `hostssl`.
    OnlyWithTls,
    /// What follows the method is not `name=value`.
    NoOption,
    /// There is no option of this name.
    Option,
    /// The option belongs to these methods.
    OptionOfOthers(&'static str, &'static [Method]),
    /// The option requires `hostssl`.
    OptionWithTls(&'static str),
    /// The option does not take this value.
    OptionValue(&'static str),
    /// The method requires these options, or one of them.
    OptionMissing(&'static str),
    /// These options exclude one another.
    OptionsExclude(&'static str, &'static str),
}
