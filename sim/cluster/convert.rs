//! Converts between the plain types of the testbed and the typed ones that this package has released.

/// The same data as another type with the same keys: released types have typed fields where the testbed's are plain.
pub(super) fn convert<T: serde::de::DeserializeOwned>(from: &impl serde::Serialize) -> T {
    serde_json::to_value(from).and_then(serde_json::from_value).expect("both types have these keys")
}
