//! Table tests of the decisions.

mod doubts;
mod due;
mod facts;
mod judge;
mod model;
mod nodes;
mod problems;
mod scene;
mod tunnels;
mod verdicts;
