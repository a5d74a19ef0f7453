//! The admin listener for programs: JSON over HTTP, the health checks and the metrics.
//!
//! There is one file for each resource; [`jeton_api::json`] has their JSON. `routes` is the table of all
//! routes. `body` and `fields` read requests, `error_responses` lists how they can fail, and
//! `openapi` describes all of it. The listener decides who may enter.

mod access_limits;
mod access_server;
mod activity;
mod blocks;
mod body;
mod clock;
mod devices;
mod downloads;
mod error_responses;
mod fields;
pub mod fuzzing;
mod health;
mod inspect;
mod invites;
mod ledger_state;
mod loss;
mod members;
mod metrics;
mod mint;
mod names;
mod notice;
mod openapi;
mod overview;
mod owners;
mod records;
mod renewals;
mod revocations;
mod routes;
mod servers;
mod session_info;
mod staff;
mod staff_runs;
mod status;
mod tokens;
mod totals;
mod user_settings;
mod users;
mod ways_in;

#[cfg(test)]
pub(super) use routes::{DOCUMENT, ROUTES};
pub(super) use routes::{configure, configure_monitoring};
