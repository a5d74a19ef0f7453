//! Tests of the public listener from outside: over TCP, byte by byte.

mod begun_download;
mod connect;
mod connection;
mod fixture;
mod log;
mod overload;
mod profile;
mod raw;
mod refusal;
mod share;
mod spelling;
mod tls;
