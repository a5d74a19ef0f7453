//! What must hold for any table of orders: for the fuzzer and its seeds.

use jeton_api::mint::order_check::OrderCheck;
use jeton_core::text::plain_text::steers;
use jeton_core::token::{Lifetime, NewUserName, ProfileKind, UnixSeconds, UseLimit};
use jeton_mint::Order;
use jeton_mint::permission::Permissions;

use super::{OrderRow, TableOptions, orders_csv};

/// A table gives at most one order for each line, none for autologin without the
/// permission, and none for a name that can steer a terminal.
pub fn orders(data: &[u8]) {
    let order_for = |user: &NewUserName| Order {
        user: user.clone(),
        kind: ProfileKind::UserLocked,
        lifetime: Lifetime::HOUR,
        uses: UseLimit::ONCE,
        network: None,
    };
    let check = OrderCheck::offline(Permissions::Unknown);
    let now = UnixSeconds::new(1_795_435_200);
    let options = TableOptions::default();
    let Ok(table) = orders_csv::parse(data, &options, order_for, &check, now) else { return };
    let line_ends = data.iter().filter(|byte| b"\r\n".contains(byte)).count();
    assert!(table.count <= line_ends + 1 || data.starts_with(b"PK"), "more orders than lines");
    for row in table.rows() {
        let Ok(OrderRow { order, .. }) = row else { panic!("a line that was checked is rejected") };
        assert_ne!(order.kind, ProfileKind::Autologin);
        assert!(!order.user.name().as_str().contains(steers));
    }
}
