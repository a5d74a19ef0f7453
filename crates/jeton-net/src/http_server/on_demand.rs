//! Builds the HTTP service of a worker thread only while it has connections.
//!
//! actix gives each such service a task that formats the date twice a second. With one worker for each
//! CPU, those tasks would cause most wake-ups of an idle node.

use std::cell::RefCell;
use std::rc::{Rc, Weak};
use std::time::Duration;

use actix_service::ServiceFactory;
use tokio::time::sleep;

/// How long a service is kept for further connections.
const KEPT_FOR: Duration = Duration::from_secs(20);

/// The service that the factory from `make` builds.
pub(super) struct OnDemand<M, S> {
    make: M,
    current: RefCell<Weak<S>>,
}

impl<M, S: 'static> OnDemand<M, S> {
    pub(super) const fn new(make: M) -> Self {
        Self { make, current: RefCell::new(Weak::new()) }
    }

    /// Returns the service, which lives at least as long as the result. Returns `None` if it cannot be
    /// built; actix logs why.
    pub(super) async fn get<Request, F>(&self) -> Option<Rc<S>>
    where
        M: Fn() -> F,
        F: ServiceFactory<Request, Config = (), Service = S>,
    {
        if let Some(service) = self.current.borrow().upgrade() {
            return Some(service);
        }
        // Each connection holds this future, and few need this part of it.
        let service = Rc::new(Box::pin((self.make)().new_service(())).await.ok()?);
        self.current.replace(Rc::downgrade(&service));
        let kept = Rc::clone(&service);
        actix_web::rt::spawn(async move {
            sleep(KEPT_FOR).await;
            drop(kept);
        });
        Some(service)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use actix_service::fn_service;

    use super::*;

    #[tokio::test(flavor = "local")]
    async fn builds_a_service_again_only_after_it_has_been_idle() {
        tokio::time::pause();
        let built = Cell::new(0);
        let services = OnDemand::new(|| {
            built.set(built.get() + 1);
            fn_service::<_, _, _, _, _, ()>(|()| async { Ok::<(), ()>(()) })
        });
        assert_eq!(built.get(), 0);
        drop(services.get::<(), _>().await);
        let connection = services.get::<(), _>().await;
        sleep(KEPT_FOR * 2).await;
        drop((services.get::<(), _>().await, connection));
        assert_eq!(built.get(), 1);
        drop(services.get::<(), _>().await);
        assert_eq!(built.get(), 2);
    }
}
