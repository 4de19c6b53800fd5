import { Counter, Gauge, type Registry } from "prom-client";
import { resourceName } from "../client/request-subject.ts";
import type { SourceInformer } from "../controller/source.ts";
import type { InformerStatus } from "../informer/informer.ts";

/**
 * Registers per-resource informer metrics: list and watch counts (with client-go's reflector metric names), resource
 * version, lag and cache size. They are computed at scrape time.
 */
export function registerInformerMetrics(registry: Registry, informers: readonly SourceInformer[]): void {
  const names = namesOf(informers);
  const read = (kind: typeof Counter | typeof Gauge, name: string, metric: ReadMetric): void => {
    new kind({
      name,
      help: metric.help,
      labelNames: ["name"],
      registers: [registry],
      collect() {
        this.reset();
        informers.forEach(({ status }, index) => {
          const value = metric.of(status);
          const labels = { name: names[index] ?? "" };
          if (this instanceof Counter) this.inc(labels, value);
          else this.set(labels, value);
        });
      },
    });
  };
  read(Counter, "reflector_lists_total", {
    help: "Total number of completed lists, including streaming lists.",
    of: ({ replaces, fetches = 0 }) => replaces + fetches,
  });
  read(Counter, "reflector_watches_total", {
    help: "Total number of watches opened.",
    of: ({ watches }) => watches,
  });
  read(Counter, "reflector_expired_total", {
    help: "Total number of expired resource version errors (410 Gone).",
    of: ({ expired }) => expired,
  });
  read(Counter, "reflector_failures_total", {
    help: "Total number of failed lists and watches.",
    of: ({ failures }) => failures,
  });
  read(Counter, "reflector_events_total", {
    help: "Total number of watch events received.",
    of: ({ events }) => events,
  });
  read(Counter, "reflector_bookmarks_total", {
    help: "Total number of watch bookmarks received.",
    of: ({ bookmarks }) => bookmarks,
  });
  read(Counter, "reflector_watch_behind_total", {
    help: "Total number of checks that found the watch over 2 seconds behind the server because of large objects.",
    of: ({ lateChecks = 0 }) => lateChecks,
  });
  read(Gauge, "reflector_last_resource_version", {
    help: "Resource version that the informer cache is synced to.",
    of: ({ version }) => Number(version),
  });
  read(Gauge, "informer_connected", {
    help: "1 if the informer has an open watch, otherwise 0.",
    of: ({ connected }) => (connected ? 1 : 0),
  });
  read(Gauge, "informer_lag_seconds", {
    help: "Seconds since the informer last received a list, watch event or bookmark.",
    of: ({ lagMs }) => lagMs / 1000,
  });
  read(Gauge, "informer_objects", {
    help: "Number of objects in the informer cache.",
    of: ({ objects }) => objects,
  });
  read(Gauge, "informer_bytes", {
    help: "Memory used by encoded objects in the informer cache, in bytes.",
    of: ({ bytes }) => bytes,
  });
  read(Counter, "informer_handler_errors_total", {
    help: "Total number of errors from event handlers, transforms and index functions.",
    of: ({ handlerErrors }) => handlerErrors,
  });
}

interface ReadMetric {
  readonly help: string;
  readonly of: (status: InformerStatus) => number;
}

/** Label values: the resource name, with a `#n` suffix for further informers of the same resource. */
function namesOf(informers: readonly SourceInformer[]): readonly string[] {
  const counts = new Map<string, number>();
  return informers.map(({ type }) => {
    const name = resourceName(type);
    const count = (counts.get(name) ?? 0) + 1;
    counts.set(name, count);
    return count === 1 ? name : `${name}#${count}`;
  });
}
