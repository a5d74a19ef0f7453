// Writes times in the zone of the browser.
import { $, $$, withUnit } from "./dom.js";

export const MINUTE_MS = 60_000;

const day = { day: "numeric", month: "short", year: "numeric" };
const hour = { hour: "2-digit", minute: "2-digit", hourCycle: "h23" };
const format = (options) => new Intl.DateTimeFormat("en-GB", options);
const toHour = format(hour);
const toMinute = format({ ...day, ...hour, timeZoneName: "short" });
const toSecond = format({ ...day, ...hour, second: "2-digit", timeZoneName: "short" });

// A last day ends at midnight: in the browser's zone if it was set here, and else in the server's.
const zones = [undefined, $("#main")?.dataset.zone].flatMap((timeZone) => {
  try {
    return [format({ ...day, ...hour, second: "2-digit", timeZoneName: "short", timeZone })];
  } catch {
    // This browser does not know the server's zone.
    return [];
  }
});

const partsOf = (formatter, date) => Object.fromEntries(formatter.formatToParts(date).map(({ type, value }) => [type, value]));

/** Returns the formatter of the zone in which a day ends at `date`, if there is one. */
function zoneOfMidnight(date) {
  return zones.find((zone) => {
    const { hour, minute, second } = partsOf(zone, date);
    // The command line ends a day at its last second.
    return ["000000", "235959"].includes(hour + minute + second);
  });
}

/** Returns a time such as `24 Nov 2026, 13:00 CET`. Midnight is `24:00` of the day that it ends, so
 * that a last day is shown as the day that was entered. */
export function formatDate(date) {
  const zone = zoneOfMidnight(date);
  if (!zone) return toMinute.format(date);
  const { day, month, year, timeZoneName } = partsOf(zone, date.getTime() - 1_000);
  return `${day} ${month} ${year}, 24:00 ${timeZoneName}`;
}

/** Returns the midnight that ends the day in a date field. */
export function endOfDay(value) {
  const [year, month, dayOfMonth] = value.split("-").map(Number);
  return new Date(year, month - 1, dayOfMonth + 1);
}

/** Returns the day of the last second before `end`, as the value of a date field. */
export function lastDayBefore(end) {
  const { timeZone } = (zoneOfMidnight(end) ?? toMinute).resolvedOptions();
  const digits = format({ year: "numeric", month: "2-digit", day: "2-digit", timeZone });
  const { year, month, day } = partsOf(digits, end.getTime() - 1_000);
  return `${year}-${month}-${day}`;
}

/** Returns the `until` of the API for a date field; `null` if the field is empty. */
export function untilFrom(field) {
  return field.value ? endOfDay(field.value).toISOString().replace(".000", "") : null;
}

/** Formats a duration in its largest units, rounded down. */
function formatDuration(milliseconds) {
  const minutes = Math.floor(milliseconds / MINUTE_MS);
  const hours = Math.floor(minutes / 60);
  const days = Math.floor(hours / 24);
  const months = Math.floor(days / (365.25 / 12));
  const join = (large, unit, small, smaller) =>
    withUnit(large, unit) + (small ? ` ${withUnit(small, smaller)}` : "");

  if (months >= 12) return join(Math.floor(months / 12), "year", months % 12, "month");
  if (days >= 7) return withUnit(days, "day");
  if (days) return join(days, "day", hours % 24, "hour");
  if (hours) return join(hours, "hour", minutes % 60, "minute");
  return minutes ? withUnit(minutes, "minute") : "less than a minute";
}

/** Turns the times in a text from the service into `time` elements. Commands stay as they are. */
function markTimes(element) {
  for (const text of [...element.childNodes].filter((node) => node instanceof Text)) {
    const parts = text.data.split(/(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ)/);
    const toTime = (dateTime) => Object.assign(document.createElement("time"), { dateTime, textContent: dateTime });
    if (parts.length > 1) text.replaceWith(...parts.map((part, index) => (index % 2 ? toTime(part) : part)));
  }
}

/** Writes all times in the reader's zone, and the relative times beside them. */
export function updateTimes(root = document) {
  $$(":is(.problem, .remark), :is(.problem, .remark) :is(span, small), .alarms li, .activity .what, .field-error", root).forEach(markTimes);
  for (const time of $$("time[datetime]", root)) {
    const date = new Date(time.dateTime);
    if (Number.isNaN(date.getTime())) continue;
    time.textContent = formatTime(time, date);
    time.title = time.dateTime;
    const relative = $(":scope > .relative", time.parentElement);
    if (!relative) continue;
    const left = date.getTime() - Date.now();
    relative.textContent = left > 0 ? `in ${formatDuration(left)}` : `${formatDuration(-left)} ago`;
  }
}

function formatTime({ dataset }, date) {
  if (dataset.seconds !== undefined) return toSecond.format(date);
  const isNear = date.getTime() - Date.now() < 20 * 60 * MINUTE_MS;
  return dataset.short !== undefined && isNear ? toHour.format(date) : formatDate(date);
}
