//! The decisions of `jeton setup` and `setup --undo`. No test starts a service.

mod address;
mod cas;
mod convergence;
mod exports;
mod hints;
mod model;
mod node;
mod undo;
