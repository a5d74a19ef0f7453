//! Clients that download or count as fast as they can.

use std::fs;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use etcd_client::{Client, Compare, CompareOp, Txn, TxnOp};
use rustls::pki_types::ServerName;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::{AnyError, tls};

/// What is downloaded, and how.
pub(crate) struct Target {
    port: u16,
    tls: TlsConnector,
    /// A request for each link.
    requests: Vec<String>,
    keeps: bool,
    /// How many requests were begun.
    next: AtomicUsize,
}

impl Target {
    pub(crate) fn read(
        port: u16,
        certificate: &str,
        links: &str,
        keeps: bool,
    ) -> Result<Self, AnyError> {
        let tls = tls::client(certificate.as_ref())?;
        let connection = if keeps { "keep-alive" } else { "close" };
        let head = format!("HTTP/1.1\r\nHost: localhost\r\nConnection: {connection}\r\n");
        let request = |line: &str| match line.split_once('\t') {
            None => format!("GET {line} {head}\r\n"),
            Some((path, body)) => {
                format!("POST {path} {head}Content-Length: {}\r\n\r\n{body}", body.len())
            }
        };
        let requests = fs::read_to_string(links)?.lines().map(request).collect();
        Ok(Self { port, tls: Arc::new(tls).into(), requests, keeps, next: AtomicUsize::new(0) })
    }

    async fn connect(&self) -> Result<TlsStream<TcpStream>, AnyError> {
        let stream = TcpStream::connect(("127.0.0.1", self.port)).await?;
        stream.set_nodelay(true)?;
        Ok(self.tls.connect(ServerName::try_from("localhost")?, stream).await?)
    }

    /// Returns a request that was not sent yet, unless there is only one. A server may have cached
    /// the signature of a link that it has seen.
    fn next_request(&self) -> Option<&String> {
        match self.requests.as_slice() {
            [only] => Some(only),
            all => all.get(self.next.fetch_add(1, Ordering::Relaxed)),
        }
    }

    /// Downloads until `end` or the last link. Returns the time of each download.
    async fn client(&self, end: Instant) -> Result<Vec<Duration>, AnyError> {
        let (mut times, mut buffer, mut kept) = (Vec::new(), Vec::new(), None);
        while Instant::now() < end
            && let Some(request) = self.next_request()
        {
            let started = Instant::now();
            let mut stream = match kept.take() {
                Some(stream) => stream,
                None => self.connect().await?,
            };
            stream.write_all(request.as_bytes()).await?;
            receive(&mut stream, &mut buffer).await?;
            times.push(started.elapsed());
            kept = self.keeps.then_some(stream);
        }
        Ok(times)
    }
}

/// Reads a response, which must be a success and complete.
async fn receive(stream: &mut TlsStream<TcpStream>, buffer: &mut Vec<u8>) -> Result<(), AnyError> {
    buffer.clear();
    loop {
        if stream.read_buf(buffer).await? == 0 {
            return Err("the server closed the connection too early".into());
        }
        let Some(end) = buffer.windows(4).position(|bytes| bytes == b"\r\n\r\n") else { continue };
        let head = str::from_utf8(&buffer[..end])?.to_ascii_lowercase();
        if !head.starts_with("http/1.1 200") {
            return Err(head.into());
        }
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
        let length: Option<usize> = length.map(str::parse).transpose()?;
        if length.is_none() && !head.contains("transfer-encoding: chunked") {
            return Err("a response without a length".into());
        }
        // Only cfssl sends chunks, and its JSON has no carriage return.
        let is_whole = |buffer: &[u8]| match length {
            Some(length) => buffer.len() >= end + 4 + length,
            None => buffer.ends_with(b"\r\n0\r\n\r\n"),
        };
        while !is_whole(buffer) {
            if stream.read_buf(buffer).await? == 0 {
                return Err("the server sent a part of the profile".into());
            }
        }
        return Ok(());
    }
}

pub(crate) async fn downloads(
    target: Target,
    clients: u32,
    time: Duration,
) -> Result<(), AnyError> {
    let (target, started) = (Arc::new(target), Instant::now());
    let clients = (0..clients).map(|_| {
        let target = Arc::clone(&target);
        tokio::spawn(async move { target.client(started + time).await })
    });
    let mut times = Vec::new();
    for client in clients.collect::<Vec<_>>() {
        times.extend(client.await??);
    }
    let seconds = started.elapsed().as_secs_f64();
    times.sort_unstable();
    let at = |percent: usize| times[(times.len() - 1) * percent / 100].as_secs_f64() * 1e3;
    println!("{} {seconds:.4} {:.3} {:.3}", times.len(), at(50), at(99));
    Ok(())
}

/// Counts single uses: each in a transaction that fails if there was one before.
pub(crate) async fn etcd(
    endpoints: &[&str],
    clients: usize,
    time: Duration,
) -> Result<(), AnyError> {
    let started = Instant::now();
    let mut tasks = Vec::new();
    for number in 0..clients {
        let endpoint = endpoints[number % endpoints.len()].to_owned();
        let mut client = Client::connect([endpoint], None).await?;
        tasks.push(tokio::spawn(async move {
            let mut counted = 0_u32;
            while started.elapsed() < time {
                let key = format!("{number}/{:?}", Instant::now());
                let unused = Compare::version(key.as_str(), CompareOp::Equal, 0);
                let count = TxnOp::put(key.as_str(), "1", None);
                let done = client.txn(Txn::new().when([unused]).and_then([count])).await?;
                counted += u32::from(done.succeeded());
            }
            Ok::<u32, etcd_client::Error>(counted)
        }));
    }
    let mut counted = 0;
    for task in tasks {
        counted += task.await?.map_err(io::Error::other)?;
    }
    println!("{:.1}", f64::from(counted) / started.elapsed().as_secs_f64());
    Ok(())
}
