import { Gauge, type Registry } from "prom-client";

export function registerSnapshotMetrics(
  registry: Registry,
  operator: { snapshotAgeSeconds(): number | undefined; isSnapshotWriteFailing(): boolean },
): void {
  new Gauge({
    name: "meridian_snapshot_in_use",
    help: "1 while this replica answers from its local snapshot, because it started during an API server outage.",
    registers: [registry],
    collect() {
      this.set(operator.snapshotAgeSeconds() === undefined ? 0 : 1);
    },
  });
  new Gauge({
    name: "meridian_snapshot_write_failing",
    help: "1 while this replica cannot write its local snapshot. It then cannot restart during an API server outage.",
    registers: [registry],
    collect() {
      this.set(Number(operator.isSnapshotWriteFailing()));
    },
  });
}
