import { Counter, Gauge, type Registry } from "prom-client";
import { rcodeToText } from "../message/codes.ts";
import type { GeoStatus } from "../geo/geo-source.ts";
import type { Authority } from "./authority.ts";
import type { QueryLog } from "./query-log.ts";
import { responseClassNames, type RateLimit } from "./rate-limit.ts";
import type { DnsServer } from "./serve-dns.ts";

/** The components to export metrics for. An omitted component has no series. */
export interface DnsMetricsSources {
  readonly authority: Authority;
  readonly server: Pick<DnsServer, "counters">;
  readonly rateLimit?: RateLimit | undefined;
  readonly queryLog?: QueryLog | undefined;
  /** Returns the summed counters of the UDP worker threads (`UdpWorkers`). */
  readonly threads?: (() => ThreadCounters) | undefined;
  /** Returns the status of a `GeoSource`. */
  readonly geo?: () => GeoStatus;
  /** Returns the `WeightedGroup` tags for which weighted responses are exported. */
  readonly geoTags?: () => Iterable<string>;
  readonly parts?: PartCounters;
  /** A `TransferMemory`, and the `SecondaryZone`s that share it. */
  readonly secondaries?: {
    readonly memory: { readonly limitBytes: number; readonly usedBytes: number };
    readonly secondaries: readonly {
      readonly zone: { readonly origin: string };
      readonly isOversized: boolean;
    }[];
  };
}

/** Optional components, each with counters by outcome. */
export interface PartCounters {
  /** An `UpdateServer`. */
  readonly updates?: Counted<"applied" | "unchanged" | "refused">;
  /** A `TransferServer`. */
  readonly transfersOut?: Counted<"whole" | "incremental" | "current" | "refused" | "broken">;
  /** A `ZoneTransferClient`. */
  readonly transfersIn?: Counted<"whole" | "incremental" | "current" | "failed">;
  /** A `ZoneNotifier`. */
  readonly notifier?: Counted<"acknowledged" | "rejected" | "unanswered">;
  /** The main thread's `AnswerSigner`. */
  readonly signer?: Counted<"made" | "reused" | "refused">;
}

interface Counted<Outcome extends string> {
  readonly counters: Readonly<Record<Outcome, number>>;
}

/** Cumulative datagram counters of the worker threads. */
export interface ThreadCounters {
  readonly received: number;
  readonly answered: number;
  /** Responses that the kernel did not accept. */
  readonly unsendable: number;
  /** Messages handed to the main thread. */
  readonly deferred: number;
  /** Messages dropped because the main thread's queue was full. */
  readonly deferredLost: number;
}

/**
 * Registers the metrics of a DNS server, all named `meridian_dns_*`. They are collected at scrape time, so they add no
 * cost to queries. Labels hold values such as transports, rcodes and served zones, never query names.
 */
export function registerDnsMetrics(registry: Registry, sources: DnsMetricsSources): void {
  const { authority, server, rateLimit, queryLog, threads, geo, geoTags, parts } = sources;
  const metrics = new ScrapedMetrics(registry);

  metrics.counter("meridian_dns_queries_total", "DNS queries answered.", () => authority.counters.queries);
  metrics.counter(
    "meridian_dns_questions_total",
    "DNS queries received over TCP, TLS and HTTPS, by transport.",
    {
      label: "transport",
      values: () => [
        ["tcp", server.counters.tcpQuestions],
        ["tls", server.counters.tlsQuestions],
        ["https", server.counters.httpsQuestions],
      ],
    },
  );
  metrics.counter("meridian_dns_responses_total", "DNS responses, by response code.", {
    label: "rcode",
    // Most rcodes never occur, so omit those with a count of 0.
    values: () =>
      [...authority.counters.rcodes]
        .map((count, rcode) => [rcodeToText(rcode), count] as const)
        .filter(([, count]) => count > 0),
  });
  metrics.counter("meridian_dns_question_types_total", "DNS responses, by query type.", {
    label: "type",
    values: () => [...authority.counters.types],
  });
  metrics.counter(
    "meridian_dns_cookies_total",
    "Server cookies received from clients, by validation result.",
    {
      label: "verdict",
      values: () => [
        ["valid", authority.counters.cookiesValid],
        ["bad", authority.counters.cookiesBad],
      ],
    },
  );
  metrics.counter(
    "meridian_dns_tsig_failures_total",
    "Requests whose TSIG signature was rejected, by error.",
    {
      label: "error",
      values: () => Object.entries(authority.tsigFailures),
    },
  );
  metrics.counter(
    "meridian_dns_dropped_total",
    "Messages dropped without a response: incomplete headers, responses, and source ports that could cause a loop.",
    () => authority.counters.dropped,
  );
  metrics.counter(
    "meridian_dns_truncated_total",
    "Responses with the TC bit set.",
    () => authority.counters.truncated,
  );
  metrics.counter(
    "meridian_dns_notifies_total",
    "NOTIFY messages accepted.",
    () => authority.counters.notifies,
  );
  metrics.counter(
    "meridian_dns_faults_total",
    "Queries answered with SERVFAIL because of an internal error.",
    () => authority.counters.faults,
  );
  metrics.counter(
    "meridian_dns_udp_requests_lost_total",
    "UDP requests such as updates and TSIG-signed queries, dropped because too many were in progress.",
    () => server.counters.udpRequestsLost,
  );
  metrics.counter(
    "meridian_dns_udp_answers_lost_total",
    "UDP responses dropped because the main thread's send queue was full.",
    () => server.counters.udpAnswersLost,
  );
  metrics.gauge("meridian_dns_zone_serial", "SOA serial of each served zone.", {
    label: "zone",
    values: () => authority.zones.map((zone) => [zone.origin, zone.serial]),
  });
  metrics.gauge(
    "meridian_dns_tcp_connections",
    "Open TCP and TLS connections.",
    () => server.counters.tcpOpen,
  );
  metrics.counter(
    "meridian_dns_tcp_connections_total",
    "TCP and TLS connections accepted.",
    () => server.counters.tcpConnections,
  );
  metrics.counter(
    "meridian_dns_tcp_closed_total",
    "TCP and TLS connections that were evicted, timed out or reset, by reason.",
    {
      label: "reason",
      values: () => [
        ["evicted", server.counters.tcpEvicted],
        ["expired", server.counters.tcpExpired],
        ["reset", server.counters.tcpReset],
      ],
    },
  );
  if (rateLimit !== undefined) registerRateLimit(metrics, rateLimit);
  if (threads !== undefined) {
    metrics.counter(
      "meridian_dns_thread_datagrams_total",
      "UDP datagrams handled by worker threads, by event.",
      {
        label: "event",
        values: () => {
          const { received, answered, unsendable, deferred, deferredLost } = threads();
          return Object.entries({ received, answered, unsendable, deferred, deferred_lost: deferredLost });
        },
      },
    );
  }
  if (geo !== undefined) registerGeo(metrics, geo);
  if (geoTags !== undefined) registerDrawn(metrics, authority, geoTags);
  if (parts !== undefined) registerParts(metrics, parts);
  if (sources.secondaries !== undefined) registerSecondaries(metrics, sources.secondaries);
  if (queryLog !== undefined) {
    metrics.counter("meridian_dns_query_log_lines_total", "Query log lines, by outcome.", {
      label: "outcome",
      values: () => [
        ["written", queryLog.counters.written],
        ["lost", queryLog.counters.lost],
      ],
    });
  }
}

function registerParts(metrics: ScrapedMetrics, parts: PartCounters): void {
  const { updates, transfersOut, transfersIn, notifier, signer } = parts;
  const register = <Outcome extends string>(
    [name, help]: readonly [name: string, help: string],
    part: Counted<Outcome> | undefined,
    outcomes: readonly Outcome[],
  ): void => {
    if (part === undefined) return;
    const values = (): (readonly [string, number])[] =>
      outcomes.map((outcome) => [outcome, part.counters[outcome]]);
    metrics.counter(name, help, { label: "outcome", values });
  };
  register(["meridian_dns_updates_total", "Dynamic updates (RFC 2136), by outcome."], updates, [
    "applied",
    "unchanged",
    "refused",
  ]);
  register(["meridian_dns_transfers_out_total", "Outgoing zone transfers, by outcome."], transfersOut, [
    "whole",
    "incremental",
    "current",
    "refused",
    "broken",
  ]);
  register(["meridian_dns_transfers_in_total", "Incoming zone transfers, by outcome."], transfersIn, [
    "whole",
    "incremental",
    "current",
    "failed",
  ]);
  register(["meridian_dns_notifies_sent_total", "NOTIFY messages sent, by outcome."], notifier, [
    "acknowledged",
    "rejected",
    "unanswered",
  ]);
  register(
    [
      "meridian_dns_signatures_total",
      "DNSSEC signatures on the main thread, by outcome. The outcome refused counts responses over the signing rate limit.",
    ],
    signer,
    ["made", "reused", "refused"],
  );
}

function registerSecondaries(
  metrics: ScrapedMetrics,
  source: NonNullable<DnsMetricsSources["secondaries"]>,
): void {
  metrics.gauge(
    "meridian_dns_secondary_memory_bytes",
    "Estimated memory of the secondary zones and their transfers in progress.",
    () => source.memory.usedBytes,
  );
  metrics.gauge(
    "meridian_dns_secondary_memory_limit_bytes",
    "Memory limit for all secondary zones (transfersIn.memoryMiB).",
    () => source.memory.limitBytes,
  );
  metrics.gauge(
    "meridian_dns_secondary_oversized",
    "1 if a secondary zone is not refreshed because it exceeds a limit.",
    {
      label: "zone",
      values: () => source.secondaries.map(({ zone, isOversized }) => [zone.origin, Number(isOversized)]),
    },
  );
}

function registerGeo(metrics: ScrapedMetrics, geo: () => GeoStatus): void {
  metrics.gauge(
    "meridian_dns_geo_database_built_seconds",
    "Build time of the loaded geo database as a Unix timestamp, or 0 if none is loaded.",
    () => geo().databaseBuildEpochSeconds ?? 0,
  );
  metrics.gauge(
    "meridian_dns_geo_map_entries",
    "Networks, countries and continents in the loaded geo map.",
    () => geo().mapEntries,
  );
  metrics.gauge(
    "meridian_dns_geo_problems",
    "1 for each current problem with the geo database or map, by reason.",
    {
      label: "reason",
      values: () => geo().problems.map(({ reason }) => [reason, 1]),
    },
  );
}

function registerDrawn(metrics: ScrapedMetrics, authority: Authority, geoTags: () => Iterable<string>): void {
  metrics.counter("meridian_dns_weighted_answers_total", "Weighted responses, by the selected geo tag.", {
    label: "geotag",
    values: () => {
      const others = authority.drawnFor("");
      const known = [...new Set(geoTags())].map((tag) => [tag, authority.drawnFor(tag)] as const);
      return others === 0 ? known : [...known, ["other", others] as const];
    },
  });
}

function registerRateLimit(metrics: ScrapedMetrics, rateLimit: RateLimit): void {
  for (const outcome of ["slipped", "dropped"] as const) {
    metrics.counter(
      `meridian_dns_rate_limit_${outcome}_total`,
      `Responses ${outcome} by response rate limiting, by response class.`,
      {
        label: "class",
        values: () => responseClassNames.map((name, kind) => [name, rateLimit.counters[outcome][kind] ?? 0]),
      },
    );
  }
}

type Values =
  (() => number) | { readonly label: string; readonly values: () => (readonly [string, number])[] };

/** Registers metrics whose values are read from other counters at scrape time. */
class ScrapedMetrics {
  readonly #registry: Registry;

  constructor(registry: Registry) {
    this.#registry = registry;
  }

  counter(name: string, help: string, values: Values): void {
    this.#register(Counter, { name, help }, values);
  }

  gauge(name: string, help: string, values: Values): void {
    this.#register(Gauge, { name, help }, values);
  }

  #register(
    kind: typeof Counter | typeof Gauge,
    about: { name: string; help: string },
    values: Values,
  ): void {
    const metric = new kind({
      ...about,
      labelNames: typeof values === "function" ? [] : [values.label],
      registers: [this.#registry],
      collect: () => {
        // A prom-client counter can only be incremented, so clear the value of the last scrape first.
        metric.reset();
        for (const [labels, value] of seriesOf(values)) {
          if (metric instanceof Counter) metric.inc(labels, value);
          else metric.set(labels, value);
        }
      },
    });
  }
}

function seriesOf(values: Values): (readonly [Record<string, string>, number])[] {
  if (typeof values === "function") return [[{}, values()]];
  return values.values().map(([label, value]) => [{ [values.label]: label }, value]);
}
