//! The listeners. They translate between HTTP and the service, and import none of each other.
//!
//! [`public`] takes links and delivers profiles. [`admin`] has the API for programs and the pages for
//! people. [`cluster`] connects the nodes.

pub mod admin;
pub mod cluster;
pub mod public;
