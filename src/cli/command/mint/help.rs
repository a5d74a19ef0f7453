//! The end of `jeton mint --help`.

pub(super) const EXAMPLES: &str = "\
Examples:
  jeton mint --user alice                              # one use, one hour
  jeton mint --user alice --user bob --expires 7d      # a link for each, in one batch
  jeton mint --user alice --qr                         # with a QR code for the phone
  jeton mint --user carl --access-until 90d            # a contractor
  jeton mint --user alice --mail alice@example.com     # email the share link
  jeton mint --csv export.xlsx --dry-run               # who would get what
  jeton mint --csv people.csv --mail                   # to each address in the column email
  jeton mint --csv people.csv > links.csv              # a link for each line
  jeton mint --user alice --key k.pem --public-url https://vpn.example.com   # without jeton.toml

A table has the column user, and optionally email, profile_type, expires, uses, network,
access_until and note. The options apply to empty cells. jeton skips those who have left.

A user who is blocked or past the last day gets no link, and the exit code is 1.";
