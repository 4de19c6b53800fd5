import type { Endpoint } from "@meridian/runtime";
import type { HostAnswer } from "./host-poller.ts";
import { reachabilityStep, unknownReachability, type Reachability } from "./reachability.ts";
import type { ViewChange } from "./transferred-view.ts";
import type { ViewCheck } from "./view-check.ts";

/**
 * How a session fetches the peer's view.
 *
 *     from               to          when
 *     any                transfer    a serial check finds the transferred view up to date, or updates it
 *     any                transfer    another cluster relays the view
 *     any                polling     a poll finds that the view cannot be transferred
 *     transfer           undecided   a serial check finds that the view can no longer be transferred
 *     transfer, polling  undecided   the TSIG key is removed, the peer has no address or is dead, or a signed check times out
 */
export type FetchState =
  /** `areHostsFailed`: every host is already marked as failed, so further failures before the next poll skip that work. */
  | { readonly mode: "undecided"; readonly areHostsFailed: boolean }
  /** Zone transfers. `source` names the serial and the server of the last check, and `via` any relay. */
  | { readonly mode: "transfer"; readonly source: string; readonly via?: string }
  /** An A and an AAAA query per host. `isServing`: one was answered, so the peer is not merely starting. */
  | { readonly mode: "polling"; readonly isServing?: true };

/** The state of a peer session. Immutable: each step returns the next one. */
export interface PeerSessionState {
  readonly reachability: Reachability;
  readonly fetch: FetchState;
  /** The peer's DNS servers: `undefined` until discovery has run, and empty if it found none. */
  readonly servers: readonly Endpoint[] | undefined;
  /** The server that responded last. It is queried first. */
  readonly preferredServer: Endpoint | undefined;
  /** The servers or the key changed since the last poll, or the peer returned, so the next one queries all hosts at once. */
  readonly isReconfigured: boolean;
  /** A TSIG-signed NOTIFY is waiting for its serial check. */
  readonly hasSignedNotify: boolean;
  /** Whether the last serial check found a view. A k8gb peer has none, and neither has a peer that is starting. */
  readonly servesView: boolean;
  /** Whether the peer authenticated at the last "not transferable" check. A timeout does not change it. */
  readonly isPolledWithKey: boolean;
  /**
   * Whether the last serial check since the peer was unreachable got an unsigned answer and no signed one. An error does not
   * count, because it may come from a starting peer that has not loaded its key yet.
   */
  readonly lacksKey: boolean;
  /** The peer's signed response in the last check, if its view could not be transferred. */
  readonly signed?: { readonly serial: number | undefined } | undefined;
  /** The relay that forwards queries while the direct link is down. */
  readonly forwardedVia?: string | undefined;
  /** The last serial for which a NOTIFY led to an answer for every host. It survives changes of the fetch mode. */
  readonly polledSerial: number | undefined;
  /** Whether the latest fetch mode other than `undecided` was `polling`. */
  readonly wasPolled: boolean;
}

/** What happened. Times are monotonic, and `order` is the sequence number of the query (see `PeerViews.record`). */
export type PeerSessionInput =
  | { readonly seen: "servers"; readonly servers: readonly Endpoint[] }
  | { readonly seen: "key changed"; readonly hasKey: boolean }
  | { readonly seen: "poll started"; readonly order: number; readonly atMs: number }
  /** A poll found that the view cannot be transferred. */
  | { readonly seen: "transfer unavailable" }
  /** The heartbeat's verdict. */
  | { readonly seen: "peer dead"; readonly reason: string; readonly order: number; readonly atMs: number }
  /** The heartbeat shows that the peer has returned, or responds differently. */
  | { readonly seen: "refresh needed" }
  /** Another cluster reaches the peer, and the transferred view is as new as that cluster's. */
  | { readonly seen: "relayed contact"; readonly via: string; readonly source: string; readonly atMs: number }
  | { readonly seen: "forwarder"; readonly via: string | undefined }
  /** A transfer changed the view without showing that the peer is alive: it was relayed, or the peer has died since. */
  | { readonly seen: "view change"; readonly change: ViewChange; readonly source: string }
  | { readonly seen: "signed notify" }
  | { readonly seen: "notify check started" }
  /** A lagging replica of the peer may have answered the last poll of all hosts. */
  | { readonly seen: "poll outdated" }
  | {
      readonly seen: "serial check";
      readonly check: ViewCheck;
      /** Whether this cluster has a TSIG key and a transfer client. */
      readonly canTransfer: boolean;
      /** The check dropped the transferred view, because the peer no longer authenticates. */
      readonly isViewDropped: boolean;
      readonly order: number;
      readonly atMs: number;
    }
  | { readonly seen: "server responded"; readonly server: Endpoint }
  | {
      readonly seen: "host answer";
      readonly result: HostAnswer;
      /** False if authentication is required and the query was not signed with the current key. */
      readonly isTrusted: boolean;
      readonly atMs: number;
    }
  | {
      readonly seen: "hosts skipped";
      readonly hosts: readonly string[];
      readonly order: number;
      readonly atMs: number;
    }
  | { readonly seen: "all hosts polled"; readonly serial: number };

export type PeerSessionEffect =
  | { readonly do: "poll now" }
  | { readonly do: "stop host polling" }
  | { readonly do: "record answer"; readonly result: HostAnswer }
  | { readonly do: "record transferred"; readonly hosts: Iterable<string> | "all"; readonly source: string }
  | { readonly do: "record skipped"; readonly hosts: readonly string[]; readonly order: number }
  | { readonly do: "fail all hosts"; readonly reason: string; readonly order: number }
  | { readonly do: "report declared hosts" }
  | { readonly do: "report metadata" }
  | { readonly do: "check again soon" };

/** The result of a step. The effects are performed in order, after the state is stored. */
export interface PeerSessionStep {
  readonly state: PeerSessionState;
  readonly effects: readonly PeerSessionEffect[];
}

/** The failure reason for the hosts of a peer for which discovery found no server. */
export const noAddressReason = "the address of its DNS server is unknown";

const undecided: FetchState = { mode: "undecided", areHostsFailed: false };

export const initialPeerSessionState: PeerSessionState = {
  reachability: unknownReachability,
  fetch: undecided,
  servers: undefined,
  preferredServer: undefined,
  isReconfigured: false,
  hasSignedNotify: false,
  servesView: false,
  isPolledWithKey: false,
  lacksKey: false,
  polledSerial: undefined,
  wasPolled: false,
};

export function peerSessionStep(state: PeerSessionState, input: PeerSessionInput): PeerSessionStep {
  switch (input.seen) {
    case "servers":
      if (state.servers !== undefined && areSameServers(state.servers, input.servers)) return step(state);
      return step({ ...state, servers: input.servers, isReconfigured: true }, { do: "poll now" });
    case "key changed": {
      const fetch = input.hasKey || state.fetch.mode === "undecided" ? state.fetch : undecided;
      const isPolledWithKey = input.hasKey && state.isPolledWithKey;
      return step({ ...state, fetch, isPolledWithKey, isReconfigured: true }, { do: "poll now" });
    }
    case "poll started": {
      const next = { ...clearHostsFailed(state), isReconfigured: false };
      if (state.servers?.length !== 0) return step(next);
      return failAllHosts(afterFailure(next, input.atMs), noAddressReason, input.order);
    }
    case "transfer unavailable":
      if (state.fetch.mode === "polling") return step(state);
      return step({ ...state, fetch: { mode: "polling" }, wasPolled: true }, { do: "report declared hosts" });
    case "peer dead":
      return failAllHosts(
        { ...afterFailure(state, input.atMs), servesView: false },
        input.reason,
        input.order,
      );
    case "refresh needed":
      return step({ ...state, isReconfigured: true }, { do: "poll now" });
    case "relayed contact":
      return afterRelayedContact(state, input);
    case "forwarder":
      return step({ ...state, forwardedVia: input.via });
    case "view change":
      return afterViewChange(state, input);
    case "signed notify":
      return step({ ...state, hasSignedNotify: true });
    case "notify check started":
      return step({ ...state, hasSignedNotify: false });
    case "serial check":
      return afterSerialCheck(state, input);
    case "server responded":
      return step({ ...state, preferredServer: input.server });
    case "host answer":
      return afterHostAnswer(state, input);
    case "hosts skipped": {
      const { hosts, order, atMs } = input;
      if (state.fetch.mode === "transfer") return step(state);
      return step(afterFailure(state, atMs), { do: "record skipped", hosts, order });
    }
    case "poll outdated":
      return step({ ...state, polledSerial: undefined });
    case "all hosts polled":
      return step({ ...state, polledSerial: input.serial });
  }
}

/** The servers in the order in which to query them: the preferred one, then the others in their original order. */
export function orderedServers({ servers = [], preferredServer }: PeerSessionState): readonly Endpoint[] {
  const isPreferred = (server: Endpoint): boolean => isSameServer(server, preferredServer);
  return [...servers.filter(isPreferred), ...servers.filter((server) => !isPreferred(server))];
}

/** The geo tag of the cluster that relays the peer's view or forwards queries to it, if any. */
export function relayOf({ fetch, forwardedVia }: PeerSessionState): string | undefined {
  return forwardedVia ?? (fetch.mode === "transfer" ? fetch.via : undefined);
}

type Seen<S extends PeerSessionInput["seen"]> = Extract<PeerSessionInput, { readonly seen: S }>;

function afterSerialCheck(state: PeerSessionState, input: Seen<"serial check">): PeerSessionStep {
  const { check, atMs } = input;
  switch (check.kind) {
    case "transferred":
      return afterTransfer(afterResponse(state, atMs), check);
    case "not transferable": {
      const next = {
        ...afterResponse(state, atMs),
        fetch: state.fetch.mode === "polling" ? state.fetch : undecided,
        preferredServer: check.server ?? state.preferredServer,
        servesView: check.serial !== undefined,
        isPolledWithKey: check.isAuthenticated,
        signed: check.isAuthenticated ? { serial: check.serial } : undefined,
        lacksKey: !check.isAuthenticated && check.server !== undefined,
      };
      // The current round signs its queries, so each of them would time out before it is retried without the key.
      if (state.isPolledWithKey && !check.isAuthenticated)
        return step({ ...next, isReconfigured: true }, { do: "report declared hosts" }, { do: "poll now" });
      const isServing = state.fetch.mode === "polling" && state.fetch.isServing === true;
      const isChanged = input.isViewDropped || (isServing && next.lacksKey && !state.lacksKey);
      return isChanged ? step(next, { do: "report declared hosts" }) : step(next);
    }
    case "unreachable": {
      const next = { ...afterFailure(state, atMs), servesView: false };
      // Without a key, the peer may never answer the SOA query. The per-host queries decide whether its hosts fail.
      return input.canTransfer ? failAllHosts(next, check.verdict, input.order) : step(next);
    }
  }
}

function afterTransfer(
  state: PeerSessionState,
  { change, verdict: source, server, isBehind }: Extract<ViewCheck, { readonly kind: "transferred" }>,
): PeerSessionStep {
  const isFirst = state.fetch.mode !== "transfer";
  const isNewSource = isFirst || relayOf(state) !== undefined;
  const effects: PeerSessionEffect[] = [
    { do: "stop host polling" },
    { do: "record transferred", hosts: isNewSource ? "all" : (change?.hosts ?? []), source },
  ];
  if (isFirst || change?.declaredHostsChanged === true) effects.push({ do: "report declared hosts" });
  if (change?.metadataChanged === true) effects.push({ do: "report metadata" });
  // The transfer reached a replica that lags behind the one that reported the serial.
  if (isBehind) effects.push({ do: "check again soon" });
  const fetch: FetchState = { mode: "transfer", source };
  return { state: { ...state, fetch, preferredServer: server, servesView: true, wasPolled: false }, effects };
}

function afterRelayedContact(
  state: PeerSessionState,
  { via, source, atMs }: Seen<"relayed contact">,
): PeerSessionStep {
  const isSameRelay = state.fetch.mode === "transfer" && state.fetch.via === via;
  const effects: PeerSessionEffect[] = [
    { do: "stop host polling" },
    { do: "record transferred", hosts: isSameRelay ? [] : "all", source },
  ];
  if (state.fetch.mode !== "transfer") effects.push({ do: "report declared hosts" });
  const fetch: FetchState = { mode: "transfer", source, via };
  return { state: { ...afterResponse(state, atMs), fetch, wasPolled: false }, effects };
}

/** A change alone does not make the peer reachable: its hosts may have failed during the transfer. */
function afterViewChange(state: PeerSessionState, { change, source }: Seen<"view change">): PeerSessionStep {
  const effects: PeerSessionEffect[] = [];
  if (state.fetch.mode === "transfer")
    effects.push({ do: "record transferred", hosts: change.hosts, source });
  if (change.declaredHostsChanged) effects.push({ do: "report declared hosts" });
  if (change.metadataChanged) effects.push({ do: "report metadata" });
  return { state, effects };
}

function afterHostAnswer(
  state: PeerSessionState,
  { result, isTrusted, atMs }: Seen<"host answer">,
): PeerSessionStep {
  // The query predates the first transfer. Later transfers are incremental and would never correct a stale answer.
  if (state.fetch.mode === "transfer") return step(state);
  const isAnswered = result.answer.kind === "answered";
  if (isAnswered && !isTrusted) return step(state);
  const record = { do: "record answer", result } as const;
  // Only A queries count towards reachability, because some peers never answer AAAA.
  if (result.family !== "A") return step(isAnswered ? clearHostsFailed(state) : state, record);
  if (!isAnswered) return step(afterFailure(state, atMs), record);
  const next = afterResponse(state, atMs);
  if (state.fetch.mode !== "polling" || state.fetch.isServing) return step(next, record);
  return step({ ...next, fetch: { mode: "polling", isServing: true } }, record, {
    do: "report declared hosts",
  });
}

function failAllHosts(state: PeerSessionState, reason: string, order: number): PeerSessionStep {
  const stop = { do: "stop host polling" } as const;
  if (state.fetch.mode === "undecided" && state.fetch.areHostsFailed) return step(state, stop);
  const fetch: FetchState = { mode: "undecided", areHostsFailed: true };
  return step({ ...state, fetch, lacksKey: false, signed: undefined }, stop, {
    do: "fail all hosts",
    reason,
    order,
  });
}

function afterResponse(state: PeerSessionState, atMs: number): PeerSessionState {
  const reachability = reachabilityStep(state.reachability, { seen: "response", atMs });
  return { ...clearHostsFailed(state), reachability };
}

function afterFailure(state: PeerSessionState, atMs: number): PeerSessionState {
  return { ...state, reachability: reachabilityStep(state.reachability, { seen: "failure", atMs }) };
}

function clearHostsFailed(state: PeerSessionState): PeerSessionState {
  return state.fetch.mode === "undecided" ? { ...state, fetch: undecided } : state;
}

function step(state: PeerSessionState, ...effects: readonly PeerSessionEffect[]): PeerSessionStep {
  return { state, effects };
}

function areSameServers(a: readonly Endpoint[], b: readonly Endpoint[]): boolean {
  return a.length === b.length && a.every((server, index) => isSameServer(server, b[index]));
}

export function isSameServer(a: Endpoint, b: Endpoint | undefined): boolean {
  return a.address === b?.address && a.port === b.port;
}
