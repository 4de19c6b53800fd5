import type { ConfigMap } from "@meridian/kube";
import { count, counterName, type CountingLedger } from "../client/counter-writer.ts";
import { storeKey, types } from "../fleet/application.ts";
import type { Tag } from "../fleet/fleet-map.ts";
import type { FleetObserver } from "../observation/fleet-observer.ts";
import type { Invariant, Report } from "./invariant.ts";

const writersPerCluster = 2;
const counterKey = storeKey(types.configMap, counterName);

/**
 * Invariant 6: an acknowledged write survives every crash, and no update is lost. This checker runs clients that
 * concurrently increment a counter over the network. `compareReopened` checks the store after each restart.
 */
export class DurableWrites implements Invariant {
  readonly number = 6;
  readonly followsWrites = true;
  readonly #observer: FleetObserver;
  readonly #report: Report;
  #checkCount = 0;
  readonly #ledgers = new Map<Tag, CountingLedger>();

  constructor(observer: FleetObserver, report: Report) {
    this.#observer = observer;
    this.#report = report;
    for (const tag of observer.fleet.meridianTags) {
      const ledger: CountingLedger = { acknowledged: 0, sent: 0, versions: [], created: [] };
      this.#ledgers.set(tag, ledger);
      for (let writer = 0; writer < writersPerCluster; writer++)
        void count(observer.fleet.client.runtime, {
          tag,
          writer,
          ledger,
          isOver: () => observer.fleet.isQuiet,
          onViolation: report,
        });
    }
  }

  get checkCount(): number {
    return this.#checkCount;
  }

  check(): void {
    for (const tag of this.#observer.fleet.meridianTags) {
      const { writeLog } = this.#observer.fleet.cluster(tag);
      if (this.#observer.facts(tag).changedKeys.includes(counterKey)) this.#checkSteps(tag);
      const ledger = this.#ledgers.get(tag)!;
      for (const { version, value } of ledger.versions.splice(0)) {
        this.#checkCount++;
        const event = writeLog.keyAt(counterKey, Number(version));
        const stored = event === undefined ? undefined : writeLog.decode<ConfigMap>(event)?.data?.["value"];
        if (stored !== String(value) || event?.revision !== Number(version))
          this.#report(
            `${tag} acknowledged ${value} at version ${version}, but stored ${stored ?? "nothing"}`,
          );
      }
    }
  }

  finish(): void {
    for (const [tag, ledger] of this.#ledgers) {
      const { writeLog } = this.#observer.fleet.cluster(tag);
      const value = Number(writeLog.object<ConfigMap>(counterKey)?.data?.["value"] ?? 0);
      if (value < ledger.acknowledged || value > ledger.sent)
        this.#report(
          `${tag} counted to ${value}: ${ledger.acknowledged} increments were acknowledged, ${ledger.sent} sent`,
        );
      for (const { name, version } of ledger.created)
        if (String(writeLog.current(storeKey(types.configMap, name))?.revision) !== version)
          this.#report(`${tag} acknowledged the creation of ${name} at version ${version}, but has lost it`);
    }
  }

  /** Each write must increase the counter by one. A lost update would repeat a value. */
  #checkSteps(tag: Tag): void {
    const { writeLog } = this.#observer.fleet.cluster(tag);
    const values = writeLog
      .history(counterKey)
      .slice(-5)
      .map((event) => Number(writeLog.decode<ConfigMap>(event)?.data?.["value"]));
    for (const [index, value] of values.entries())
      if (index > 0 && value !== values[index - 1]! + 1)
        this.#report(`${tag}'s counter went from ${values[index - 1]} to ${value}: an update was lost`);
  }
}
