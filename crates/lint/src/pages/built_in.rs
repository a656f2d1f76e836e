//! The built-in pages, as `build/encoding.rs` has encoded them.

#[cfg(reads_edited_pages)]
#[path = "../../build/edited_pages.rs"]
mod edited_pages;

/// The index of the rule pages, sorted by code.
pub(super) fn rules() -> &'static [u8] {
    #[cfg(reads_edited_pages)]
    if let Some(edited) = edited_pages::encoded("pages") {
        return edited;
    }
    include_bytes!(concat!(env!("OUT_DIR"), "/pages"))
}

/// The texts of the cause pages, each ended by a NUL.
pub fn causes() -> &'static str {
    #[cfg(reads_edited_pages)]
    if let Some(edited) = edited_pages::encoded("causes") {
        return str::from_utf8(edited).expect("the pages were read as text");
    }
    include_str!(concat!(env!("OUT_DIR"), "/causes"))
}
