//! A stand-in for the management socket of OpenVPN.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::sync::Arc;
use std::{mem, thread};

use parking_lot::Mutex;

const HEADER: &str = "HEADER\tCLIENT_LIST\tCommon Name\tReal Address\tVirtual Address\tVirtual IPv6 \
                      Address\tConnected Since (time_t)\tUsername\tClient ID\n";

/// Answers at a socket until the tests end. As OpenVPN does, it still lists a closed connection.
#[derive(Clone, Default)]
pub(crate) struct FakeManagement(Arc<Mutex<Inner>>);

#[derive(Default)]
struct Inner {
    /// The names of the clients, by their ids. Each `status` goes on to the next list, up to the last.
    lists: Vec<Vec<String>>,
    listed: Vec<String>,
    killed: Vec<String>,
    started_at: u64,
    is_broken: bool,
    visits: usize,
}

impl FakeManagement {
    /// Listens at `socket` for a server that has started after each change of its files.
    pub(crate) fn listen(socket: &Path) -> Self {
        let fake = Self::default();
        fake.set_started_at(u32::MAX.into());
        let listener = UnixListener::bind(socket).unwrap();
        let serving = fake.clone();
        thread::spawn(move || {
            listener.incoming().flatten().for_each(|peer| drop(serving.serve(&peer)));
        });
        fake
    }

    /// Sets the next answers to `status`. Each has the names of the clients, with blanks in between.
    pub(crate) fn list(&self, lists: &[&str]) {
        let names = |list: &&str| list.split_whitespace().map(str::to_owned).collect();
        self.0.lock().lists = lists.iter().map(names).collect();
    }

    pub(crate) fn set_started_at(&self, time: u64) {
        self.0.lock().started_at = time;
    }

    /// Makes `status` fail, or work again.
    pub(crate) fn set_broken(&self, is_broken: bool) {
        self.0.lock().is_broken = is_broken;
    }

    /// Returns the names of the clients that were disconnected since the last call.
    pub(crate) fn take_killed(&self) -> String {
        mem::take(&mut self.0.lock().killed).join(" ")
    }

    /// Returns the number of connections since the last call.
    pub(crate) fn take_visits(&self) -> usize {
        mem::take(&mut self.0.lock().visits)
    }

    fn serve(&self, mut peer: &UnixStream) -> io::Result<()> {
        self.0.lock().visits += 1;
        peer.write_all(b">INFO:OpenVPN Management Interface\n")?;
        for command in BufReader::new(peer).lines() {
            let answer = self.0.lock().answer(&command?);
            peer.write_all(answer.as_bytes())?;
        }
        Ok(())
    }
}

impl Inner {
    fn answer(&mut self, command: &str) -> String {
        match command.split(' ').collect::<Vec<_>>()[..] {
            ["state", "all"] => format!("{},CONNECTING,,,\nEND\n", self.started_at),
            ["status", "3"] if !self.is_broken => {
                if !self.lists.is_empty() {
                    self.listed = self.lists.remove(0);
                }
                let row = |(id, name): (usize, &String)| {
                    let address = if name == "UNDEF" { "" } else { "10.8.0.2" };
                    format!("CLIENT_LIST\t{name}\t192.0.2.2:1194\t{address}\t\t9\tUNDEF\t{id}\n")
                };
                let rows: String = self.listed.iter().enumerate().map(row).collect();
                format!("{HEADER}{rows}END\n")
            }
            ["client-kill", id, ..] => {
                self.killed.push(self.listed[id.parse::<usize>().unwrap()].clone());
                "SUCCESS: client-kill command succeeded\n".to_owned()
            }
            _ => "ERROR: unknown command\n".to_owned(),
        }
    }
}
