//! Errors as operators read them, in alarms and in the answers of commands.

/// An error and its causes, each once: many errors say in their own text what caused them.
pub fn with_causes(error: &anyhow::Error) -> String {
    let mut text = error.to_string();
    let mut last = text.clone();
    for cause in error.chain().skip(1).map(|cause| cause.to_string()) {
        if !last.contains(&cause) {
            text = format!("{text}: {cause}");
        }
        last = cause;
    }
    text
}

#[cfg(test)]
mod tests {
    use super::with_causes;
    use crate::StartError;
    use anyhow::Context;
    use rialto_exchange::genesis::GenesisError;
    use rialto_path::engine::EngineError;
    use rialto_replay::replay::ReplayError;
    use rialto_replay::shadow::ShadowError;
    use std::io;

    #[test]
    fn each_cause_is_told_once() {
        let cause = || io::Error::other("the disk is gone");
        let of_config = || GenesisError::Inconsistent("the disk is gone");
        let plain = anyhow::Error::from(cause());
        let errors: [anyhow::Error; 9] = [
            StartError::Engine(EngineError::Guard(cause())).into(),
            StartError::Guard(cause()).into(),
            StartError::Genesis(of_config()).into(),
            StartError::Archive(cause()).into(),
            ShadowError::Guard(cause()).into(),
            ReplayError::Voids(cause()).into(),
            rialto_replay::snapshot::SnapshotError::Read(cause()).into(),
            plain.context("no status"), // does not say its cause itself
            Err::<(), _>(StartError::Guard(cause())).context("the day").unwrap_err(),
        ];
        for error in errors {
            let text = with_causes(&error);
            assert_eq!(text.matches("the disk is gone").count(), 1, "{text}");
            assert!(text.starts_with(&error.to_string()), "{text}");
        }
    }
}
