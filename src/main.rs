//! The program: runs the command line and exits with a code.
//!
//! | code | meaning |
//! |---|---|
//! | 0 | success |
//! | 1 | failure: one `error:` line and one `hint:` line on stderr |
//! | 2 | invalid command line: usage on stderr |

use std::io::Write as _;
use std::process::ExitCode;

use jeton::cli::{self, CliError};
use jeton_service::node::journal::Priority;

/// glibc's allocator keeps most of the memory that a thread has freed, so the service would stay as
/// large as its biggest job. musl's returns it.
#[cfg(all(feature = "jemalloc", target_os = "linux", target_env = "gnu"))]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> ExitCode {
    match cli::run(std::env::args_os()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(CliError::Failed(failure)) => {
            // If stderr is closed, the exit code still reports the failure.
            let _ = writeln!(std::io::stderr(), "{}", Priority::Error.mark(&failure.to_string()));
            ExitCode::from(1)
        }
        Err(CliError::Usage(usage)) => {
            let _ = usage.print();
            if usage.use_stderr() { ExitCode::from(2) } else { ExitCode::SUCCESS }
        }
    }
}
