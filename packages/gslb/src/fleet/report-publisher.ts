import type { ServedZones } from "../delegation/served-zones.ts";
import { zoneOf } from "../names/dns-name.ts";
import type { Peers } from "../peers/peers.ts";
import { reportLabel, reportRecords } from "../protocol/cluster-report.ts";
import { hostReportLabel } from "../protocol/host-report.ts";
import { copyLabel, copyRecords } from "../protocol/lost-drains.ts";
import type { ZonePublisher } from "../publish/zone-publisher.ts";
import type { PeerReports } from "../reports/peer-reports.ts";
import type { HostStates } from "../standing/host-states.ts";
import type { TrafficTracker } from "./traffic-tracker.ts";

export interface ReportPublisherOptions {
  readonly fleet: TrafficTracker;
  readonly peers: Pick<Peers, "sessions">;
  readonly reports: Pick<PeerReports, "copyToPublish">;
  readonly servedZones: ServedZones;
  readonly hostStates: HostStates;
  readonly publisher: Pick<ZonePublisher, "setMetadata" | "setObservation" | "setLive">;
}

/** Publishes this cluster's report and its hosts' reports: in the view for peers that transfer it, and live for the others. */
export class ReportPublisher {
  readonly #options: ReportPublisherOptions;
  /** The text last published at each zone and label, apart from the hosts' reports. */
  readonly #published = new Map<string, string>();
  /** The zone in which each host's report is published. */
  readonly #zoneOfHost = new Map<string, string>();

  constructor(options: ReportPublisherOptions) {
    this.#options = options;
    const { fleet, servedZones, hostStates } = options;
    fleet.on("refresh", (zones) => this.#publishCluster(zones));
    hostStates.on("report", (host, text) => this.#publishHost(host, text));
    servedZones.on("remove", () => this.#published.clear());
    servedZones.on("change", () => {
      for (const [host, text] of hostStates.reports) this.#publishHost(host, text);
    });
  }

  #publishCluster(zones: TrafficTracker["zones"]): void {
    const { peers, reports, publisher } = this.#options;
    for (const [zone, { reported: drains, standing, state }] of zones) {
      const records = reportRecords({
        drains,
        legacyOutages: standing?.legacyOutages ?? [],
        standing: standing?.report,
      });
      if (this.#publish(zone, reportLabel, records)) publisher.setLive(zone, "", records);
      for (const session of peers.sessions(zone)) {
        // A cluster that flaps without end must not cause writes without end.
        const isUnreported =
          standing?.report.outages.every(({ geoTag }) => geoTag !== session.geoTag) === true;
        const copy =
          isUnreported && state.flapping.includes(session.geoTag)
            ? undefined
            : reports.copyToPublish(session);
        this.#publish(zone, copyLabel(session.geoTag), copy === undefined ? [] : copyRecords(copy));
      }
    }
  }

  /** @returns whether the records changed */
  #publish(zone: string, label: string, records: readonly string[]): boolean {
    const key = `${zone} ${label}`;
    const text = records.join();
    if (text === (this.#published.get(key) ?? "")) return false;
    // A zone's members can change before it has a view. Another refresh follows once it has one.
    if (!this.#options.publisher.setObservation(zone, label, records)) return false;
    this.#published.set(key, text);
    return true;
  }

  #publishHost(host: string, text: string | undefined): void {
    const { servedZones, publisher } = this.#options;
    const label = hostReportLabel(host);
    const publish = (zone: string, records: readonly string[]): void => {
      publisher.setLive(zone, label, records);
      publisher.setMetadata(zone, label, records);
    };
    const before = this.#zoneOfHost.get(host);
    const zone = text === undefined ? undefined : zoneOf(host, servedZones.zones);
    if (before !== undefined && before !== zone) publish(before, []);
    if (zone === undefined || text === undefined) return void this.#zoneOfHost.delete(host);
    this.#zoneOfHost.set(host, zone);
    publish(zone, [text]);
  }
}
