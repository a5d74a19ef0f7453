//! The ways in which requests for the public URL can reach jeton. Pure.

/// How requests reach jeton. Each variant contains the port on which jeton listens.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum LinkRoute {
    /// jeton listens on the port of the public URL.
    Direct(u16),
    /// A router forwards the port of the public URL.
    Forwarded(u16),
    /// OpenVPN passes the requests on with `port-share`.
    Shared(u16),
    /// A reverse proxy on this machine terminates TLS.
    Proxy(u16),
    /// The administrator has set up something else, such as a load balancer.
    Custom(u16),
}

impl LinkRoute {
    pub(crate) const fn port(self) -> u16 {
        let (Self::Direct(port)
        | Self::Forwarded(port)
        | Self::Shared(port)
        | Self::Proxy(port)
        | Self::Custom(port)) = self;
        port
    }
}

/// Where the links should be.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct LinkTarget {
    pub(crate) url_port: u16,
    pub(crate) route: LinkRoute,
    /// Whether the run has to stop, because a new URL specifies a port that is in use.
    pub(crate) is_refused: bool,
}

impl LinkTarget {
    /// Returns the port at which requests from the internet arrive on this machine.
    pub(crate) const fn incoming_port(self) -> u16 {
        if let LinkRoute::Forwarded(port) = self.route { port } else { self.url_port }
    }
}
