//! Records who has access to the VPN, ends it, and checks that.
//!
//! Start reading at [`access::Access`], and follow [a block](#a-block). A module imports only from the
//! modules below it in this table.
//!
//! | module | purpose |
//! |---|---|
//! | [`access`] | blocks users, and decides whether they can still connect |
//! | [`enforce`] | makes revocations take effect at the VPN servers |
//! | [`people`] | builds the lists of users and devices, and plans changes to them |
//! | [`activity`] | keeps recent events, the audit log and metrics |
//!
//! # A block
//!
//! These steps follow `jeton user block mira`.
//!
//! 1. **`src/cli/command/user/block.rs`** asks the service whom the name means, and builds an
//!    `EndingPlan` (`people/ending.rs`). `src/client/blocks.rs` sends it through the admin socket.
//! 2. **`listeners/admin/api/blocks.rs`** in `jeton-service` is the route. It checks the operator's
//!    role, and writes the audit log.
//! 3. **`access/act/changes.rs`** records the block in the ledger, with a request to revoke each of
//!    her certificates in the PKI. From this entry on, no node delivers a profile for her.
//! 4. **`issuing/crl.rs`** in `jeton-redeem` signs a new CRL, and **`enforce/coordinator/desired.rs`**
//!    publishes it as the *desired state*, with the rules for the gate, which checks tls-crypt-v2 keys.
//! 5. **`enforce/control_loop.rs`** runs as root on each VPN server. It writes the files, disconnects
//!    her devices, and reports back, while **`enforce/pki/revoker.rs`** revokes her PKI certificates.
//!    If root runs the command on the server, the command does that itself.
//! 6. **`enforce/prober.rs`** tries a revoked test device and a valid one against the running server.
//! 7. **`access/act/disconnect.rs`** closes her remaining tunnels, now and whenever she reconnects.
//!    `access/decide/owners.rs` decides which user each tunnel belongs to, and `revoked_tunnels.rs`
//!    which may be that of a revoked device, whoever has revoked it.
//! 8. **`access/decide/cases.rs`** turns the evidence into reasons, and **`access/decide/verdict.rs`**
//!    turns those into the verdict on whether she is out. `jeton status` gets its problems from the
//!    same reasons. `access/verdicts.rs` takes steps 7 and 8 in turn, and in a cluster adds what every
//!    other member finds.
//!
//! # Root and the service
//!
//! The service is unprivileged, so two root services work for it. `jeton-enforce` runs the control
//! loop above. `jeton-grant` (`jeton config grant --follow`, in `src/grant/`) has no network, and lets
//! the service read the files that it needs. It is unrelated to the ledger's `Grant`.
//!
//! | from | to | what | through |
//! |---|---|---|---|
//! | `jeton-grant` | the service | keys, certificates and templates | ACL entries, or copies |
//! | either root service | the service | the servers' settings and processes, and each PKI's index | `jeton.openvpn.json` |
//! | the service | `jeton-enforce` | the CRL and the gate's rules; PKI certificates to revoke; probes to run | `orders`; `pki`; `probes` |
//! | `jeton-enforce` | the service | confirmations; probe results; open tunnels | `report`; `probe-result`; `connections` |
//! | `jeton-enforce` | the service | revocations that the ledger has lost | `hand-back` |
//!
//! The last three rows are routes below `/enforce/v1/`, which `jeton-enforce` calls and
//! `contributing/node-protocol.md` specifies. Root edits `index.txt` and signs the PKI's CRL itself,
//! because easy-rsa revokes by file name instead of serial number, and would run the shell code in
//! `vars` as root.
//!
//! # One place for each question
//!
//! Code that needs one of these answers must call the place that has it:
//!
//! | question | place |
//! |---|---|
//! | Whom does a staff list block or spare, and why? | `plan` in `people/staff.rs`. The command and the page only show its result |
//! | Whose access does a command end now, end on a date, or leave undone? | `EndingPlan` in `people/ending.rs`. `src/cli/ending.rs` shows it, gets consent, and sets the exit code |
//! | Who owns an older certificate? | `people/older.rs`, which renames it before any list, block or verdict sees it |
//! | Which assignments of owners need consent? | `people/owner_questions.rs` |
//! | Which devices get a renewal link? | `plan` in `people/renewal.rs` |
//! | Which links went to a wrong address? | `AddressCorrection` in `people/address_correction.rs` |
//! | Is a certificate under a retired root? | `people/retired_ca.rs`, which asks `jeton-openvpn` |
//! | What does the audit log contain? | `activity/audit_reader.rs` |
//!
//! `access/decide/tests/access_model/` plays random sequences of an administrator's actions against
//! these decisions, and `tests/company/` looks for false alarms in the nights of a healthy company.
//!
//! This crate is internal to jeton, and may change with every version.

#![cfg_attr(
    test,
    allow(clippy::disallowed_methods, clippy::too_many_lines, reason = "these bind no test")
)]
#![expect(missing_docs, clippy::missing_errors_doc, reason = "only jeton's own crates call it")]

pub mod access;
pub mod activity;
pub mod enforce;
pub mod error;
pub mod people;
