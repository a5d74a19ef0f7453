//! A download node that counts in a database.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::mpsc;
use std::time::{SystemTime, UNIX_EPOCH};
use std::{env, iter, thread};

use actix_web::web::{Bytes, Data};
use actix_web::{App, HttpRequest, HttpResponse, HttpServer};
use deadpool_postgres::{Manager, Pool};
use jeton_core::keyring::Keyring;
use jeton_core::token::{UnixSeconds, verify};
use redis::AsyncCommands as _;
use redis::aio::MultiplexedConnection;
use tokio::sync::oneshot;
use tokio_postgres::NoTls;

use crate::cached::Caches;
use crate::{AnyError, tls};

/// How many statements PostgreSQL carries out at once. Each waits for the disk.
const CONNECTIONS: usize = 32;

const TABLE: &str = "CREATE TABLE IF NOT EXISTS uses (nonce bytea PRIMARY KEY, used int NOT NULL)";
const COUNT: &str = "INSERT INTO uses VALUES ($1, 1) ON CONFLICT (nonce) \
    DO UPDATE SET used = uses.used + 1 WHERE uses.used < $2 RETURNING used";

struct Service {
    keys: Keyring,
    profile: Bytes,
    check: Check,
}

/// What a link must pass.
pub(crate) enum Check {
    Nothing,
    Cached(Box<Caches>),
    Signature,
    Count(Counter),
}

pub(crate) enum Counter {
    Redis(MultiplexedConnection),
    Postgres(Pool),
    /// Counts nothing, but waits for a sync: the least that any durable counter does.
    Disk(mpsc::Sender<oneshot::Sender<()>>),
}

/// Serves the links of the jeton node in `dir`.
pub(crate) async fn serve(check: Check, port: u16, dir: &Path) -> Result<(), AnyError> {
    let service = Data::new(Service {
        keys: Keyring::load(&dir.join("keys/trusted"))?,
        profile: Bytes::from(fs::read(dir.join("profile.ovpn"))?),
        check,
    });
    let app = move || {
        let app = App::new().app_data(service.clone());
        app.route("/rest/GetProfileViaToken", actix_web::web::get().to(download))
    };
    let server = HttpServer::new(app).bind_rustls_0_23(("127.0.0.1", port), tls::server(dir)?)?;
    Ok(server.run().await?)
}

async fn download(service: Data<Service>, request: HttpRequest) -> HttpResponse {
    if matches!(service.check, Check::Nothing) {
        return deliver(&service.profile);
    }
    let Some(token) = request.query_string().strip_prefix("token=") else {
        return HttpResponse::NotFound().finish();
    };
    if let Check::Cached(caches) = &service.check {
        let response = caches.download(token, &service.keys, &service.profile, now());
        return response.unwrap_or_else(|| HttpResponse::NotFound().finish());
    }
    let Ok(token) = verify(token, &service.keys) else {
        return HttpResponse::NotFound().finish();
    };
    let claims = token.claims();
    if claims.validate_time(now()).is_err() {
        return HttpResponse::Gone().finish();
    }
    if let (Check::Count(counter), Some(max)) = (&service.check, claims.uses.count()) {
        match counter.count(&claims.nonce.0, max).await {
            Ok(true) => {}
            Ok(false) => return HttpResponse::Gone().finish(),
            Err(error) => {
                eprintln!("the database has not counted: {error:?}");
                return HttpResponse::ServiceUnavailable().finish();
            }
        }
    }
    deliver(&service.profile)
}

fn deliver(profile: &Bytes) -> HttpResponse {
    HttpResponse::Ok()
        .content_type("application/x-openvpn-profile")
        .insert_header(("Cache-Control", "no-store"))
        .insert_header(("Content-Disposition", "attachment; filename=\"alice.ovpn\""))
        .body(profile.clone())
}

impl Check {
    pub(crate) async fn open(name: &str, dir: &Path) -> Result<Self, AnyError> {
        Ok(match name {
            "none" => Self::Nothing,
            "cache" => Self::Cached(Box::new(Caches::new())),
            "signature" => Self::Signature,
            "sync" => Self::Count(Counter::disk(&dir.join("synced"))?),
            store => Self::Count(Counter::open(store).await?),
        })
    }
}

impl Counter {
    /// Connects to the database that the environment names: `REDIS_URL`, or `PGHOST`.
    async fn open(store: &str) -> Result<Self, AnyError> {
        if store == "redis" {
            let client = redis::Client::open(env::var("REDIS_URL")?)?;
            return Ok(Self::Redis(client.get_multiplexed_async_connection().await?));
        }
        let mut config = tokio_postgres::Config::new();
        config.host(env::var("PGHOST")?).user("postgres").dbname("postgres");
        let pool = Pool::builder(Manager::new(config, NoTls)).max_size(CONNECTIONS).build()?;
        pool.get().await?.execute(TABLE, &[]).await?;
        Ok(Self::Postgres(pool))
    }

    /// Starts a thread that syncs once for all requests that wait.
    fn disk(path: &Path) -> Result<Self, AnyError> {
        let (file, (requests, waiting)) = (File::create(path)?, mpsc::channel());
        thread::spawn(move || {
            for first in &waiting {
                let all: Vec<oneshot::Sender<()>> =
                    iter::once(first).chain(waiting.try_iter()).collect();
                if file.write_all_at(b"used", 0).and_then(|()| file.sync_data()).is_ok() {
                    all.into_iter().for_each(|request| _ = request.send(()));
                }
            }
        });
        Ok(Self::Disk(requests))
    }

    /// Counts one use. Returns `false` if there were `max` before.
    async fn count(&self, nonce: &[u8], max: u32) -> Result<bool, AnyError> {
        match self {
            Self::Redis(connection) => {
                let used: u32 = connection.clone().incr(nonce, 1).await?;
                Ok(used <= max)
            }
            Self::Disk(requests) => {
                let (request, synced) = oneshot::channel();
                requests.send(request)?;
                Ok(synced.await.is_ok())
            }
            Self::Postgres(pool) => {
                let client = pool.get().await?;
                let statement = client.prepare_cached(COUNT).await?;
                let max = i32::try_from(max)?;
                Ok(client.query_opt(&statement, &[&nonce, &max]).await?.is_some())
            }
        }
    }
}

fn now() -> UnixSeconds {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    UnixSeconds::new(since.as_secs())
}
