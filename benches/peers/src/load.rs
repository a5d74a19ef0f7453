//! Clients that download or count as fast as they can, or that arrive at fixed times.

use std::io;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use etcd_client::{Client, Compare, CompareOp, Txn, TxnOp};
use rustls::NamedGroup;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::{sleep_until, timeout_at};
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
    sockets: AtomicUsize,
    /// The key exchange that the server has chosen.
    exchange: OnceLock<NamedGroup>,
}

impl Target {
    pub(crate) fn new<'a>(
        port: u16,
        certificate: &str,
        links: impl Iterator<Item = &'a str>,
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
        let requests = links.map(request).collect();
        Ok(Self {
            port,
            tls: Arc::new(tls).into(),
            requests,
            keeps,
            next: AtomicUsize::new(0),
            sockets: AtomicUsize::new(0),
            exchange: OnceLock::new(),
        })
    }

    /// Returns a socket with a new address, because jeton treats each address as one client, and
    /// gives its own address priority.
    fn socket(&self) -> io::Result<TcpSocket> {
        let [low, high, ..] = self.sockets.fetch_add(1, Ordering::Relaxed).to_le_bytes();
        let socket = TcpSocket::new_v4()?;
        socket.bind((Ipv4Addr::new(127, high, low, 2), 0).into())?;
        Ok(socket)
    }

    async fn connect(&self, socket: TcpSocket) -> Result<TlsStream<TcpStream>, AnyError> {
        let stream = socket.connect((Ipv4Addr::LOCALHOST, self.port).into()).await?;
        stream.set_nodelay(true)?;
        let stream = self.tls.connect(ServerName::try_from("localhost")?, stream).await?;
        if let Some(group) = stream.get_ref().1.negotiated_key_exchange_group() {
            self.exchange.get_or_init(|| group.name());
        }
        Ok(stream)
    }

    /// Requests the link with this `number` on a new connection, and returns the status.
    async fn visit(&self, socket: TcpSocket, number: usize) -> Result<u16, AnyError> {
        let mut stream = self.connect(socket).await?;
        stream.write_all(self.requests[number].as_bytes()).await?;
        receive(&mut stream, &mut Vec::new()).await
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
                None => match self.connect(self.socket()?).await {
                    Err(error) if is_shed(&error) => continue,
                    connected => connected?,
                },
            };
            stream.write_all(request.as_bytes()).await?;
            match receive(&mut stream, &mut buffer).await? {
                200 => times.push(started.elapsed()),
                // A request that a busy server sheds takes time, but is not a download.
                503 => continue,
                status => return Err(format!("the status is {status}").into()),
            }
            kept = self.keeps.then_some(stream);
        }
        Ok(times)
    }
}

/// Returns `true` if a handshake has failed because a busy server closed the connection.
fn is_shed(error: &AnyError) -> bool {
    let kind = error.downcast_ref::<io::Error>().map(io::Error::kind);
    matches!(kind, Some(io::ErrorKind::ConnectionReset | io::ErrorKind::UnexpectedEof))
}

/// Reads a complete response, and returns its status.
async fn receive(stream: &mut TlsStream<TcpStream>, buffer: &mut Vec<u8>) -> Result<u16, AnyError> {
    buffer.clear();
    loop {
        if stream.read_buf(buffer).await? == 0 {
            return Err("the server closed the connection too early".into());
        }
        let Some(end) = buffer.windows(4).position(|bytes| bytes == b"\r\n\r\n") else { continue };
        let head = str::from_utf8(&buffer[..end])?.to_ascii_lowercase();
        let status = head.split(' ').nth(1).ok_or("a response without a status")?.parse()?;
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
        return Ok(status);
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
    if times.is_empty() {
        return Err("the server has delivered nothing".into());
    }
    let exchange = target.exchange.get().ok_or("no key exchange")?;
    times.sort_unstable();
    let at = |percent: usize| times[(times.len() - 1) * percent / 100].as_secs_f64() * 1e3;
    println!("{} {seconds:.4} {:.3} {:.3} {exchange:?}", times.len(), at(50), at(99));
    Ok(())
}

/// Requests each link at its time, however many earlier clients are still waiting.
pub(crate) async fn offer(
    target: Target,
    times: &[Duration],
    patience: Duration,
) -> Result<(), AnyError> {
    let (target, started) = (Arc::new(target), tokio::time::Instant::now());
    let mut clients = Vec::new();
    for (number, &time) in times.iter().enumerate() {
        sleep_until(started + time).await;
        let socket = target.socket()?;
        let target = Arc::clone(&target);
        clients.push(tokio::spawn(async move {
            let response =
                timeout_at(started + time + patience, target.visit(socket, number)).await;
            (started.elapsed(), response.ok().and_then(Result::ok).unwrap_or(0))
        }));
    }
    for (arrived, client) in times.iter().zip(clients) {
        let (left, status) = client.await?;
        println!("{:.6} {:.6} {status}", arrived.as_secs_f64(), left.as_secs_f64());
    }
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
