//! What `check --render` asks of Helm and Kustomize.

mod programs;

pub use crate::render::programs::Programs;

/// Runs a job, and returns the manifests that it prints, or the reason why it failed. The reason contains no secret.
pub type Renderer<'a> = &'a dyn Fn(&Job<'_>) -> Result<String, String>;

/// One run of a program. Folders are named as among the input files, and the current one is empty.
pub enum Job<'a> {
    /// `helm template`
    Helm {
        /// The chart's folder.
        chart: &'a str,
        /// The texts of the values files; later ones win.
        values: Vec<&'a str>,
    },
    /// `kustomize build`. The caller has made sure that it refers to nothing remote, because Kustomize has no option for that.
    Kustomize {
        /// The overlay's folder.
        folder: &'a str,
    },
}
