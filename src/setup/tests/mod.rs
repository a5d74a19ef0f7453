//! The decisions of `jeton setup` and `setup --undo`. No test starts a service.

mod cas;
mod convergence;
mod exports;
mod model;
mod node;
mod undo;
