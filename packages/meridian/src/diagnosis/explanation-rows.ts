import type { ExplainedPeer } from "@meridian/gslb";
import type { PublishedExplanation as Explanation } from "@meridian/gslb/diagnosis";
import {
  addressLines,
  describeSettings,
  durationText,
  fallbackClause,
  strategyKind,
} from "@meridian/gslb/internal";

/** A label and its text. */
export type Row = readonly [string, string];

function isWeighted({ strategy }: Explanation): boolean {
  return Object.values(strategy?.weight ?? {}).some((weight) => weight > 0);
}

/** The picked clusters and the reasons. Times are relative to `now`. The decision's time is omitted if it is empty. */
export function decisionRows(explanation: Explanation, now: number): readonly Row[] {
  const { strategy } = explanation;
  const rows: Row[] = [];
  if (explanation.problem !== undefined) rows.push(["problem", explanation.problem]);
  if (explanation.decision !== undefined) {
    const { picked, targets, internalTargets, fallback, fallbackName: name, held, at } = explanation.decision;
    const addresses = addressesText([...targets.A, ...targets.AAAA]);
    const allDown =
      fallback === undefined
        ? ""
        : `, so ${fallbackClause({ mode: fallback, name })}${name === undefined ? `: ${addresses}` : ""}`;
    const result =
      picked.length === 0 ? `no healthy cluster${allDown}` : `${picked.join(", ")}: ${addresses}`;
    const notes = [
      ...(at === "" ? [] : [agoText(at, now)]),
      ...(held ? ["held until every peer has been queried"] : []),
    ];
    // With weights or geoip, the DNS server selects among the picked clusters for each query.
    const label =
      isWeighted(explanation) || strategyKind(strategy?.type)?.usesLocation ? "candidates" : "decision";
    rows.push([label, notes.length === 0 ? result : `${result} (${notes.join(", ")})`]);
    if (internalTargets !== undefined)
      rows.push([
        "internal",
        `clients in the internal networks get ${addressesText([...internalTargets.A, ...internalTargets.AAAA])}`,
      ]);
    for (const reason of explanation.decision.reasons) {
      const left =
        reason.until === undefined ? "" : ` (${durationText(Date.parse(reason.until) - now)} left)`;
      rows.push([label, `${reason.text}${left}`]);
      if (isWeighted(explanation) && reason.picked && strategy?.weight?.[reason.geoTag] === 0)
        rows.push([
          label,
          `${reason.geoTag} has weight 0, so it is a fallback for when no cluster with a positive weight is healthy`,
        ]);
    }
    if (explanation.decision.reasons.some(({ rule }) => rule === "FailbackDelay"))
      rows.push([
        "failback",
        `to end the delay now, run "meridian failback ${explanation.wildcard ?? explanation.host}"`,
      ]);
  }
  return rows;
}

/** The decision's inputs in this cluster: the Gslb, its backends and its addresses. */
export function inputRows(explanation: Explanation): readonly Row[] {
  const { strategy, gslb } = explanation;
  const rows: Row[] = [];
  for (const { type, data, geoTag, namespace, refusal } of explanation.challenges ?? []) {
    const state = refusal === undefined ? "served" : `not served: ${refusal}`;
    rows.push(["challenge", `${data ?? type} from namespace ${namespace} in ${geoTag}, ${state}`]);
  }
  for (const warning of explanation.warnings) rows.push(["warning", warning]);
  const settings = strategy === undefined ? [{ text: "invalid strategy" }] : describeSettings(strategy);
  if (gslb !== undefined) {
    const texts = settings.flatMap(({ label, text }) => (label === undefined ? text : []));
    rows.push(["Gslb", [`${gslb.namespace}/${gslb.name}`, ...texts].join(", ")]);
  }
  for (const { label, text } of settings) if (label !== undefined) rows.push([label, text]);
  if (strategy !== undefined && isWeighted(explanation))
    rows.push(["weights", weightsText(strategy.dnsTtlSeconds)]);
  if (explanation.health !== undefined) {
    const services = explanation.health.services.map(serviceText);
    rows.push([
      "health",
      `${explanation.health.verdict} (policy ${explanation.health.policy}: ${services.join("; ") || "no Services"})`,
    ]);
  }
  rows.push(...checkRows(explanation));
  if (explanation.local !== undefined) {
    const { targets, published, source, object = source } = explanation.local;
    const addresses = addressesText([...targets.A, ...targets.AAAA]);
    const withdrawn = (explanation.health?.check?.addresses ?? []).flatMap(({ address, state, outside }) =>
      state === "failing" || outside?.isWithdrawn === true ? address : [],
    );
    const except = published && withdrawn.length > 0 ? `, except ${withdrawn.join(" ")}` : "";
    rows.push([
      "local",
      `${addresses} from ${object}, ${published ? "published" : "not published"} to peers${except}`,
    ]);
  }
  return rows;
}

export function peerRows(peer: ExplainedPeer, now: number): readonly Row[] {
  return [...peerTexts(peer, now), ...heartbeatTexts(peer, now)].map((text) => [`peer ${peer.geoTag}`, text]);
}

/** The effective settings of the active check, then the verdicts on each address. */
function checkRows({ health }: Explanation): readonly Row[] {
  if (health?.check === undefined) return [];
  const { protocol, port, http, proxyProtocol, intervalSeconds, timeoutSeconds, rise, fall } =
    health.check.settings;
  const isGrpc = http?.grpcService !== undefined;
  const parts = [`${isGrpc ? protocol.replace("http", "grpc") : protocol} port ${port}`];
  if (http !== undefined) {
    const codes = http.statusCodes.map(([from, to]) => (from === to ? from : `${from}-${to}`));
    parts.push(`host ${http.host}`);
    if (!isGrpc) parts.push(`path ${http.path}`, `status ${codes.join(",")}`);
    if (http.grpcService) parts.push(`service ${http.grpcService}`);
    if (http.body !== undefined) parts.push(`body contains ${JSON.stringify(http.body)}`);
    if (http.headers !== undefined) parts.push(`headers ${http.headers.map(([name]) => name).join(" ")}`);
    if (protocol === "https")
      parts.push(`certificate ${http.verifyCertificate === false ? "not verified" : "verified"}`);
  }
  if (proxyProtocol !== undefined) parts.push(`PROXY protocol ${proxyProtocol}`);
  parts.push(`every ${intervalSeconds} s`, `timeout ${timeoutSeconds} s`, `rise ${rise}`, `fall ${fall}`);
  const isTcpOutside = http?.headers !== undefined && health.check.settings.isFromOutside === true;
  const notes = isTcpOutside
    ? ["observers only connect over TCP, because header values stay in the cluster"]
    : [];
  return [parts.join(", "), ...notes, ...health.check.addresses.flatMap(addressLines)].map((text) => [
    "check",
    text,
  ]);
}

function serviceText(service: NonNullable<Explanation["health"]>["services"][number]): string {
  const { namespace, name, state, readyEndpoints: ready, unreadyEndpoints = 0, requiredEndpoints } = service;
  const subject = `${namespace}/${name}${state === undefined ? "" : ` ${state}`}`;
  if (ready === undefined) return subject;
  const count =
    requiredEndpoints === undefined
      ? `${ready} ready`
      : `${ready} of ${ready + unreadyEndpoints} ready, ${requiredEndpoints} required`;
  return `${subject}, ${count}`;
}

/** Explains why repeated requests from one client do not reflect the weights. */
function weightsText(ttlSeconds: number): string {
  const hint = ttlSeconds > 30 ? "; a TTL of 30 s or less evens out traffic sooner" : "";
  return `are shares of DNS answers, not of requests; each resolver and client caches its answer for ${ttlSeconds} s${hint}`;
}

/** One line per address family. AAAA is omitted if the peer has no IPv6 targets. */
function peerTexts(peer: ExplainedPeer, now: number): readonly string[] {
  const interesting = peer.views.filter((view) => view.family === "A" || view.targets.length > 0);
  return interesting.map((view) => {
    // A view that was read from API objects has no times.
    const never = view.unreachableSince === undefined ? "" : "; never answered";
    const when = view.asOf === undefined ? never : `; answered ${agoText(view.asOf, now)}`;
    const since =
      view.unreachableSince === undefined
        ? ""
        : `, unreachable for ${durationText(now - Date.parse(view.unreachableSince))}`;
    const servers = peer.servers.length === 0 ? "no known server" : `queried at ${peer.servers.join(", ")}`;
    // The verdict on an answer already names the server, and the record type if that matters.
    const isAnswered = view.state === "fresh" || view.state === "empty";
    const [family, where] = isAnswered ? ["", ""] : [`${view.family}, `, `; ${servers}`];
    return `${view.state}: ${addressesText(view.targets)} (${family}${view.verdict}${when}${since}${where})`;
  });
}

/** Only what the peer's views do not show. */
function heartbeatTexts({ heartbeat }: ExplainedPeer, now: number): readonly string[] {
  const texts: string[] = [];
  if (heartbeat?.state === "restarting")
    texts.push("restarting: its targets are kept until its restart window ends");
  if (heartbeat?.dampedUntil !== undefined) {
    const left = durationText(Date.parse(heartbeat.dampedUntil) - now);
    texts.push(
      `flapping: it has been unreachable repeatedly, and is damped until it is stable (${left} left)`,
    );
  }
  return texts;
}

function addressesText(addresses: readonly string[]): string {
  return addresses.length === 0 ? "no addresses" : addresses.join(" ");
}

function agoText(time: string, now: number): string {
  const seconds = Math.max(0, (now - Date.parse(time)) / 1000);
  if (seconds < 60) return `${seconds.toFixed(1)} s ago`;
  return seconds < 3600 ? `${Math.round(seconds / 60)} min ago` : time;
}
