//! A running service, with as many users as the matrix needs.

use std::assert_matches;
use std::time::Duration;
use std::{fs, thread};

use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::text::percent;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::rows::Call;
use crate::guests::ServerWithGuest;
use crate::support::process::{fetch, jeton, text};

/// How far ahead a last day is set, in seconds. The service rejects one that has passed.
const LAST_DAY_S: u64 = 4;

/// The most users that one request can block.
const BLOCKS_MAX: usize = 60;

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Standing {
    /// The user has a device and a link that works, and may have autologin.
    Active,
    Blocked,
    PastLastDay,
}

pub(super) struct TestUser {
    number: usize,
    /// Ten letters that begin with `a`, and are like no other name.
    pub(super) name: String,
    /// The stored address, which is unlike the name.
    pub(super) address: String,
    pub(super) standing: Standing,
}

pub(super) struct Answer {
    pub(super) succeeds: bool,
    /// The body of a response, or both streams of a command.
    pub(super) output: String,
}

pub(super) struct Site {
    server: ServerWithGuest,
    client: ureq::Agent,
    admin_token: String,
}

impl TestUser {
    /// Returns the user with this `number` in a fixed sequence.
    pub(super) fn new(number: usize, standing: Standing) -> Self {
        let name = name_from(&format!("name {number}"));
        let address = format!("{}@example.org", name_from(&format!("address {number}")));
        Self { number, name, address, standing }
    }
}

impl Answer {
    pub(super) fn has_link(&self) -> bool {
        self.output.contains("GetProfileViaToken?token=")
    }

    /// Returns `true` if this is a staff plan that blocks `user`.
    pub(super) fn plans_block_of(&self, user: &TestUser) -> bool {
        let plan: Value = serde_json::from_str(&self.output).unwrap_or_default();
        let leavers = plan.get("block").and_then(Value::as_array);
        leavers.into_iter().flatten().any(|leaver| leaver["user"] == *user.name)
    }
}

impl Site {
    pub(super) fn new() -> Self {
        let server = ServerWithGuest::new();
        let token = jeton(&server.node(), &["admin-link", "--format", "token"]).output().unwrap();
        let client = ureq::Agent::config_builder().http_status_as_error(false).proxy(None).build();
        Self {
            server,
            client: client.new_agent(),
            admin_token: text(&token.stdout).trim().to_owned(),
        }
    }

    pub(super) fn add_users(&self, standing: Standing, users: &[&TestUser]) {
        for TestUser { name, address, .. } in users {
            self.must("POST", &format!("users/{name}/settings"), &json!({ "email": address }));
        }
        let names = Vec::from_iter(users.iter().map(|user| &user.name));
        for name in &names {
            let link = self.must("POST", "tokens", &json!({ "user": name }));
            let url = link.get("download_url").and_then(Value::as_str).unwrap();
            assert_eq!(fetch(&self.server.node(), url).0, 200);
        }
        match standing {
            Standing::Active => {
                for name in names {
                    self.must(
                        "PUT",
                        &format!("users/{name}/autologin"),
                        &json!({ "allowed": true }),
                    );
                    self.must("POST", "tokens", &json!({ "user": name }));
                }
            }
            Standing::Blocked => {
                for part in names.chunks(BLOCKS_MAX) {
                    self.must("POST", "blocks", &json!({ "users": part, "wait": 0 }));
                }
            }
            Standing::PastLastDay => {
                let until = SystemClock.now().plus(LAST_DAY_S);
                let days = names.iter().map(|name| json!({ "user": name, "until": until }));
                self.must("POST", "last-days", &json!({ "last_days": Vec::from_iter(days) }));
                thread::sleep(Duration::from_secs(LAST_DAY_S));
                // Otherwise the service would revoke the devices while a cell looks at them.
                for part in names.chunks(BLOCKS_MAX) {
                    let users = json!({ "users": part, "wait": 0 });
                    self.must("POST", "last-days/confirmations", &users);
                }
            }
        }
    }

    /// Returns all that decides about the access of `user`.
    pub(super) fn describe(&self, user: &TestUser) -> [Value; 5] {
        let list = self.must("GET", &format!("users?related={}", user.name), &Value::Null);
        let mut users = list.get("users").unwrap().as_array().unwrap().iter();
        let row = users.find(|row| row["user"] == *user.name).unwrap_or(&Value::Null);
        ["blocked", "until", "autologin", "links", "devices"].map(|field| row[field].clone())
    }

    /// Makes `call` with `name` in the place of `user`. A command also gets the `option`.
    pub(super) fn call(&self, call: Call, option: &str, name: &str, user: &TestUser) -> Answer {
        let mut words = call.0.split(' ').chain([option]).filter(|word| !word.is_empty());
        let staff = || [self.others(user), vec![name.to_owned()]].concat();
        if call.is_route() {
            let (method, path) = (words.next().unwrap(), words.next().unwrap());
            let mut body = words.next().unwrap_or_default().replace("NAME", name);
            if body.contains("STAFF") {
                body = body.replace("STAFF", &json!(staff()).to_string());
            }
            return self.request(method, &path.replace("NAME", &percent::encode(name)), body);
        }

        let mut words = Vec::from_iter(words.map(|word| word.replace("NAME", name)));
        for file in &mut words {
            let table = match file.as_str() {
                "names.csv" => table_of(&[name.to_owned()]),
                "staff.csv" => table_of(&staff()),
                "others.csv" => table_of(&self.others(user)),
                "owners.csv" => format!("name,user\ngus,\"{name}\"\n"),
                _ => continue,
            };
            // Other cells write their tables at the same time.
            *file = format!("{}-{file}", user.number);
            fs::write(self.server.node().join(file), table).unwrap();
        }
        // Without a PATH, no command finds an OpenVPN client, and so none sends a packet to a server.
        let output = jeton(&self.server.node(), &[]).args(&words).env("PATH", "").output().unwrap();
        let said = text(&output.stdout) + &text(&output.stderr);
        assert_matches!(output.status.code(), Some(0 | 1), "{words:?}: {said}");
        Answer { succeeds: output.status.success(), output: said }
    }

    /// Returns the names of all users who are not blocked, except for `user`.
    fn others(&self, user: &TestUser) -> Vec<String> {
        let list = self.must("GET", "users", &Value::Null);
        let rows = list
            .get("users")
            .unwrap()
            .as_array()
            .unwrap()
            .iter()
            .filter(|row| row["blocked"] == false);
        let names = rows.map(|row| row["user"].as_str().unwrap().to_owned());
        names.filter(|name| *name != user.name).collect()
    }

    #[track_caller]
    fn must(&self, method: &str, path: &str, body: &Value) -> Value {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let answer = self.request(method, &format!("/api/v1/{path}"), body);
        assert!(answer.succeeds, "{method} {path}: {}", answer.output);
        serde_json::from_str(&answer.output).unwrap()
    }

    fn request(&self, method: &str, path: &str, body: String) -> Answer {
        let request = ureq::http::Request::builder()
            .method(method)
            .uri(format!("http://127.0.0.1:{}{path}", self.server.admin_port))
            .header("Authorization", format!("Bearer {}", self.admin_token));
        let response = if body.is_empty() {
            self.client.run(request.body(()).unwrap())
        } else {
            self.client.run(request.header("Content-Type", "application/json").body(body).unwrap())
        };
        let mut response = response.unwrap();
        let output = response.body_mut().read_to_string().unwrap();
        assert!(!response.status().is_server_error(), "{method} {path}: {output}");
        Answer { succeeds: response.status().is_success(), output }
    }
}

/// Derives a name in which consonants and vowels alternate, so that any swap changes it.
fn name_from(seed: &str) -> String {
    let letters = ["bdfghjkpstz", "aeiou"].into_iter().cycle().zip(Sha256::digest(seed)).take(9);
    let chosen = letters.map(|(among, byte)| among.chars().cycle().nth(byte.into()).unwrap());
    format!("a{}", String::from_iter(chosen))
}

fn table_of(names: &[String]) -> String {
    format!("user\n\"{}\"\n", names.join("\"\n\""))
}
