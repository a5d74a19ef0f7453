//! The decisions of `jeton setup` and `setup --undo`. No test starts a service.

mod address;
mod cas;
mod convergence;
pub(crate) mod exports;
mod hints;
pub(crate) mod model;
mod node;
mod undo;
mod undo_steps;
