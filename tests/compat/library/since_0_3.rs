//! What 0.3.0 added to the library.

use jeton::keyring::KeyFileError;
use jeton::profile::Profile;

functions! {
    fn Profile::needs_tap(a: &Profile) -> bool;
}

constructors! {
    KeyFileError::DamagedBlock;
    KeyFileError::Der;
    KeyFileError::NoKey;
    KeyFileError::Pkcs12;
    KeyFileError::SeveralKeys;
}
