//! What 0.9.0 added to the library.

use jeton::profile::Rule;

constructors! {
    Rule::PemIncomplete;
    Rule::PemWhitespace;
    Rule::ReplacedFile;
    Rule::ReplacedFileWithDirection0;
    Rule::ReplacedFileWithDirection1;
}
