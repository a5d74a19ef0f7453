//! What 0.7.0 added to the library.

use jeton::profile::Rule;

constructors! {
    Rule::NoDevice;
    Rule::VendorOption;
}
