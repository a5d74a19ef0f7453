// Reports what a block or the revocation of a device has achieved.
import { api } from "./api.js";
import { showOutcome } from "./dialogs.js";
import { $, asSentence, errorLines, message, showToast, withUnit } from "./dom.js";
import { swap } from "./lists.js";

/** How long the VPN servers have to confirm, in seconds. */
const WAIT_S = 15;

const CONFIRMED = "confirmed";
const NOT_IN_EFFECT = "NOT in effect";

const remedyOf = ({ remedy }) => remedy && `What to do: ${asSentence(remedy)}`;

/** Shows the `results` of the API, and then the answer of each VPN server. `name` is what should no
 * longer connect, and `done` says what was recorded. A way in that stays open comes first. */
export async function reportRevocation(opener, { name, done, hasPkiDevices }, results) {
  const openWays = results.flatMap(describeOpenWays);
  const doubts = results.flatMap(describeDoubts);
  if (hasPkiDevices && openWays.length === 0) {
    doubts.push(message("p", "remark", "Written, not confirmed: jeton cannot try a certificate of your PKI in a handshake."));
  }
  const recorded = openWays.length ? [message("p", "", `${done} in jeton, but there is still a way to connect.`)] : [];
  const known = [...openWays, ...recorded, ...doubts];
  const titleFor = (verdict) => {
    if (openWays.length || verdict === NOT_IN_EFFECT) return `${name} can STILL connect`;
    return `${done}: ${verdict === CONFIRMED && doubts.length ? "confirmed only in part" : verdict}`;
  };

  const waiting = message("p", "soft", "Waiting for the VPN servers.");
  showOutcome(opener, titleFor("not confirmed yet"), [...known, waiting]);
  swap();

  const { verdict, lines } = await askServers(results);
  // Bad news reopens the dialog, but never replaces the result of a later action.
  const isShown = $("#outcome").open ? waiting.isConnected : verdict === NOT_IN_EFFECT;
  if (isShown) showOutcome(opener, titleFor(verdict), [...known, ...lines]);
  else showToast(`${titleFor(verdict)}.`, "", verdict !== CONFIRMED);
  swap();
}

function describeOpenWays({ user, open_ways: ways = [] }) {
  const advice = (way) => (way.closing ? "jeton is about to close this. Check the user's page in a minute." : remedyOf(way));
  // For devices from jeton, the later answer of the VPN servers counts.
  return ways
    .filter(({ kind }) => kind !== "device")
    .map((way) => message("p", "problem", `Still open for ${user}: ${asSentence(way.cause)}`, advice(way)));
}

function describeDoubts(result) {
  const doubts = [...(result.doubts ?? []), result.unendable];
  if (result.did_you_mean) doubts.push(`names are case-sensitive, and ${result.did_you_mean} still has access`);
  return doubts.filter(Boolean).map((doubt) => message("p", "remark", `Note: ${asSentence(doubt)}`));
}

/** Waits for the VPN servers. Returns the weakest of their answers, and a line for each server. */
async function askServers(results) {
  const unconfirmed = (...texts) => ({ verdict: "not confirmed", lines: [message("p", "remark", ...texts)] });
  const revoked = results.filter(({ position }) => Number.isInteger(position));
  if (revoked.length === 0) return { verdict: "not confirmed by a handshake", lines: [] };

  const position = Math.max(...revoked.map((result) => result.position));
  const since = Math.min(...revoked.map((result) => result.since ?? result.position));
  let answer;
  try {
    answer = await api("GET", `servers?position=${position}&since=${since}&wait=${WAIT_S}`);
  } catch (error) {
    return unconfirmed(...errorLines(error));
  }

  const servers = [...answer.servers, ...answer.files];
  if (servers.length === 0) return unconfirmed("jeton knows no VPN server that could confirm this.");
  const lines = servers.flatMap(describeServer);
  if (servers.some(({ state }) => state !== "confirmed")) return { verdict: NOT_IN_EFFECT, lines };
  if (answer.proof !== "handshake") return { verdict: "written, not confirmed", lines };
  return { verdict: servers.some((server) => server.tunnels_left) ? "a connection may remain" : CONFIRMED, lines };
}

function describeServer(server) {
  if (server.state !== "confirmed") {
    return [message("p", "problem", `NOT in effect at ${server.label}: ${asSentence(server.cause)}`, remedyOf(server))];
  }

  const clients = `${withUnit(server.tunnels_cut, "client")} disconnected`;
  const reason = server.no_proof ?? "jeton has tried no handshake";
  const answer =
    server.proof === "handshake"
      ? message("p", "good", `Confirmed: ${server.label} refuses revoked devices that jeton issued; ${clients}.`)
      : message("p", "remark", `Written, not confirmed at ${server.label}: ${reason}; ${clients}.`, remedyOf(server));
  if (!server.tunnels_left) return [answer];
  return [answer, message("p", "remark", `Note: ${asSentence(server.tunnels_left)}`)];
}
