//! The version of the Z3 library, which the system chooses only when the program starts.

/// The oldest major and minor version that we accept. Much older ones still link, but proofs must
/// not rest on them.
pub const MINIMUM: [u32; 2] = [5, 4];

/// Returns the version of the loaded library, such as `5.4.1.0`, or `None` in a build without Z3.
pub fn loaded() -> Option<&'static str> {
    cfg_select! {
        feature = "z3" => Some(z3::full_version().trim_start_matches("Z3 ")),
        _ => None,
    }
}

/// Returns whether a version such as `4.8.12.0` is at least [`MINIMUM`].
pub fn is_supported(version: &str) -> bool {
    let numbers = version.split('.').map_while(|number| number.parse::<u32>().ok());
    numbers.take(MINIMUM.len()).ge(MINIMUM)
}

#[cfg(test)]
mod tests {
    use super::is_supported;

    #[test]
    fn versions_are_compared_as_numbers() {
        for version in ["5.4.1.0", "5.10.0.0", "6.0.0.0 4fa3c1"] {
            assert!(is_supported(version), "{version}");
        }
        for version in ["4.8.12.0", "5.3.9.0", "5", "", "unknown"] {
            assert!(!is_supported(version), "{version}");
        }
    }
}
