//! Where the links of `jeton mint` go: to stdout, to a sheet, or to their users by email.

use std::io::{self, IsTerminal as _};
use std::iter;

use indicatif::ProgressBar;
use jeton_api::texts::share::Sender;
use jeton_core::failure::Failure;
use jeton_core::os::processors;
use jeton_core::text::plain_text::error_chain;
use jeton_core::token::Batch;
use jeton_mint::{Minter, link_text};
use jeton_service::node::config::Config;
use jeton_tables::orders_csv::Orders;
use jeton_tables::sheet::SheetDesign;
use jeton_tables::{MintedPart, MintedParts};

use super::blocked::BlockedOrders;
use super::mailing::Mailing;
use super::service::{MintService, ShownLinks};
use super::{MintArgs, sheet_file};
use crate::cli::global::Global;
use crate::cli::terminal::format::MintFormat;
use crate::cli::terminal::{output, progress};
use crate::cli::{link_formats, minting};

impl MintArgs {
    /// Writes the links to the sheet and to stdout, and records them.
    pub(super) fn print(
        &self,
        mut parts: MintedParts<'_>,
        orders: &Orders<'_>,
        batch: Batch,
        service: Option<&MintService>,
        global: &Global,
    ) -> Result<(), Failure> {
        // Write the sheet first: if this fails, no link was shown.
        if let Some(path) = &self.sheet {
            let minted = sheet_file::write(path, parts, orders.count, &self.design(global)?)?;
            parts = Box::new(iter::once(Ok(minted)));
        }
        let shown = self.show(parts, orders.count, &orders.other_columns, service.is_some());
        let shown = shown.map_err(|failure| with_batch(&failure, batch))?;

        if self.shows_download_links() {
            output::remark(link_text::SEND_THE_SHARE_LINK);
        }
        if self.csv.is_some() || self.sheet.is_some() {
            self.details().show(&minting::batch_remark(orders.count, batch));
        }
        self.details().show_with_warnings(&orders.remarks);
        minting::remark_on_devices(global, orders);
        minting::remark_on_certificate(global);
        service.map_or(Ok(()), |service| service.record(&shown))
    }

    /// Shows each part of the links while the next one is minted. Returns the tokens and their
    /// notes if they `are_kept`.
    fn show(
        &self,
        parts: MintedParts<'_>,
        count: usize,
        other_columns: &[String],
        are_kept: bool,
    ) -> Result<ShownLinks, Failure> {
        let mut is_first = true;
        let mut kept = ShownLinks::default();
        let bar = if output::is_to_file() {
            progress::bar(count, "minting")
        } else {
            ProgressBar::hidden()
        };

        let mut show = |part: MintedPart| -> Result<(), Failure> {
            if self.is_brief() {
                output::secret().show(&link_formats::brief(&part.links))?;
            } else if let Some(format) = self.format() {
                output::secret().show(&link_formats::formatted(
                    &part,
                    format,
                    other_columns,
                    is_first,
                )?)?;
            }
            if self.qr {
                for link in &part.links {
                    output::secret_remark(&link_text::qr_code(link)?);
                }
            }
            is_first = false;
            bar.inc(part.links.len() as u64);
            if are_kept {
                kept.tokens.extend(part.links.into_iter().map(|minted| minted.token));
                kept.notes.extend(part.recipients.into_iter().map(|recipient| recipient.note));
            }
            Ok(())
        };

        processors::prefetch(parts, |mut parts| parts.try_for_each(|part| show(part?)))?;
        bar.finish_and_clear();
        Ok(kept)
    }

    /// Mails the links, and shows each mailed link even if other mails failed. Returns a remark on the
    /// stored addresses.
    pub(super) fn mail(
        &self,
        mailing: Mailing,
        minter: &Minter,
        parts: MintedParts<'_>,
        orders: &Orders<'_>,
        blocked: &BlockedOrders,
        service: Option<&MintService>,
    ) -> Result<Option<String>, Failure> {
        self.details().show_with_warnings(&orders.remarks);
        let show = |part: MintedPart| {
            let count = part.links.len();
            self.show(Box::new(iter::once(Ok(part))), count, &orders.other_columns, false)?;
            if self.shows_download_links() {
                minting::remind_of_share_link();
            }
            Ok(())
        };
        let show = self.format.and(Some(&show as _));
        mailing.send(minter, parts, show, blocked, service, self.details())
    }

    /// Returns how the sheet looks. A machine that only mints may have no configuration.
    fn design(&self, global: &Global) -> Result<SheetDesign, Failure> {
        let sender = match Config::load(global.config.as_deref()) {
            Ok(config) => config.share.open()?,
            Err(error) if error.is_missing() => Sender::default(),
            Err(error) => {
                let error = error_chain(&error);
                output::warn(format!("the sheet is made without [share]: {error}"));
                Sender::default()
            }
        };
        let language = self.language.unwrap_or_else(|| sender.languages.first());
        Ok(SheetDesign { sender, language, passwords: minting::passwords_of_all(global) })
    }

    /// Returns `true` if a person reads the links, and has not asked for details.
    pub(super) fn is_brief(&self) -> bool {
        let is_text = match self.format {
            Some(format) => format == MintFormat::Text,
            // A table gives CSV only to a pipe or a file.
            None => self.format().is_some(),
        };
        is_text && !self.verbose && io::stdout().is_terminal()
    }

    /// Returns `true` if the output has the columns of a table that jeton does not know.
    pub(super) fn copies_columns(&self) -> bool {
        !self.is_brief() && matches!(self.format(), Some(MintFormat::Csv | MintFormat::Json))
    }

    fn shows_download_links(&self) -> bool {
        !self.is_brief() && self.format().is_some_and(|format| format != MintFormat::Share)
    }

    /// Returns the output format; `None` if the links go only to the sheet or by mail.
    fn format(&self) -> Option<MintFormat> {
        match (self.format, &self.csv, &self.sheet) {
            (Some(format), ..) => Some(format),
            (None, _, Some(_)) => None,
            (None, ..) if self.mailing.is_wanted() => None,
            (None, Some(_), None) => Some(MintFormat::Csv),
            (None, None, None) => Some(MintFormat::Text),
        }
    }
}

/// Adds to the hint of a failure how to revoke the links that were shown before it.
fn with_batch(failure: &Failure, batch: Batch) -> Failure {
    let revoke = format!("To revoke links that were already shown: jeton revoke --batch {batch}");
    Failure::say(failure.reason(), format!("{}. {revoke}", failure.hint()))
}
