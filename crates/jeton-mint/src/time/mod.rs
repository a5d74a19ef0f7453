//! Human-readable times.

pub mod local_time;
mod moment;

pub use moment::Moment;
