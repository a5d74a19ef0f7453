//! The end of `jeton mint --help`.

pub(super) const EXAMPLES: &str = "\
Examples:
  jeton mint --user alice                              # one use, one hour
  jeton mint --user alice --user bob --expires 7d      # a link for each, in one batch
  jeton mint --user alice --uses unlimited --expires 2026-12-01T12:00Z
  jeton mint --user alice --qr                         # with a QR code for the phone
  jeton mint --user alice --note 'new phone'           # label the device
  jeton mint --user alice --save alice.ovpn            # a file instead of a link
  jeton mint --user carl --access-until 2027-03-31     # a contractor
  jeton mint --user alice --mail alice@example.com     # email the share link
  jeton mint --user alice --mail                       # to her stored address
  jeton mint --csv people.csv --mail                   # to each address in the column email
  jeton mint --csv people.csv --mail --without-device  # a week later, to those who still need one
  jeton mint --csv people.csv > links.csv              # a link for each line, in one batch
  jeton mint --csv export.xlsx --dry-run               # who would get what
  jeton mint --csv entra.csv --user-column mail        # name the column of the users
  jeton mint --csv people.csv --sheet links.html       # a page to print, with QR codes
  jeton mint --user alice --key k.pem --public-url https://vpn.example.com
                                                       # on a machine without jeton.toml

The header of people.csv names its columns: user, and optionally profile_type, expires,
uses, network, access_until and note. The options apply to empty cells. Other columns, such
as email, are copied to the output. jeton also reads .xlsx, the exports of directory
services and databases, a plain list of names, and the tables that it writes itself. It
skips hidden rows, disabled accounts and others who have left, and names them. A future
date in --leaving-date-column becomes the user's last day. A table never postpones one.

If jeton.toml on this machine has [profiles], a user without a profile is refused. If
the service runs here, the links are recorded. A user who is blocked or past the last day
then gets no link, in any spelling, and the exit code is 1.

Minting needs a signing key and the public URL, but no network. Send users the share link:
previews and scanners that open it do not use it up.

The separate binary jeton-mint mints on Linux, macOS and Windows without a configuration;
see `jeton-mint --help`.";
