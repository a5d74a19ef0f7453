//! [`Access`](super::Access) with a ledger in memory, and with stand-ins for servers and other nodes.

mod background;
mod blocks;
mod cluster;
mod evidence;
