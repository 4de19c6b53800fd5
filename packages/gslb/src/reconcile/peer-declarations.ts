import type { EventRecorder } from "@meridian/controller";
import type { Logger } from "@meridian/runtime";
import { peerOnlyText } from "../decide/explanation.ts";
import { defaultPolicy } from "../decide/peer-only-host.ts";
import { canonicalName, zoneOf } from "../names/dns-name.ts";
import type { Peers } from "../peers/peers.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import { balancedHostProblem } from "../protocol/local-targets-name.ts";
import { hasSafeguards, publishedSafeguards, unsupportedSetting } from "../protocol/policy-text.ts";
import { publishedNamespace } from "../protocol/published-host.ts";
import type { ZoneDelegation } from "../resources/zone-delegation.ts";
import type { Steps } from "../tasks/steps.ts";
import { truncatedList } from "../text/phrases.ts";

export interface PeerDeclarationsOptions {
  readonly peers: Pick<Peers, "sessions">;
  /** The load-balanced zones that are currently served. */
  readonly zones: () => readonly string[];
  /** Finds a zone's ZoneDelegation, on which events are recorded. */
  readonly zoneObject: (zone: string) => ZoneDelegation | undefined;
  readonly events: Pick<EventRecorder, "record">;
}

const listedHostsMax = 5;
const skippedPerStep = 16;

/** Reads the hosts that peers declare, and reports those that have no local Gslb. */
export class PeerDeclarations {
  readonly #log: Logger;
  readonly #options: PeerDeclarationsOptions;
  /** By zone. */
  readonly #reported = new Map<
    string,
    { readonly hosts: string; readonly unsupported: string | undefined }
  >();
  readonly #budgetProblems = new Map<string, string | undefined>();

  constructor(log: Logger, options: PeerDeclarationsOptions) {
    this.#log = log;
    this.#options = options;
  }

  /** The valid hosts of a zone that peers declare. Takes a step per wanted host, and per `skippedPerStep` others. */
  *hosts(zone: string, isWanted: (host: string) => boolean): Steps<ReadonlySet<string>> {
    const { peers, zones } = this.#options;
    const served = zones();
    const declared = new Set<string>();
    let skipped = 0;
    // Copied at once, because a transfer may change a view between two steps.
    for (const hosts of peers.sessions(zone).map(({ declaredHosts }) => declaredHosts.hosts()))
      for (const host of hosts) {
        if (declared.has(host) || !isWanted(host)) {
          if (++skipped % skippedPerStep === 0) yield;
          continue;
        }
        const isOfZone = canonicalName(zoneOf(host, served) ?? "") === zone;
        if (isOfZone && balancedHostProblem(host, zone) === undefined) declared.add(host);
        yield;
      }
    return declared;
  }

  declaredAmong(zone: string, hosts: readonly string[]): readonly string[] {
    const sessions = this.#options.peers.sessions(zone);
    return hosts.filter((host) => sessions.some(({ declaredHosts }) => declaredHosts.has(host)));
  }

  declares(zone: string, host: string): boolean {
    return this.#options.peers.sessions(zone).some(({ declaredHosts }) => declaredHosts.has(host));
  }

  /** Whether a reachable peer that has never been transferred is about to be polled for a host's declaration. */
  mayDeclare(zone: string, host: string): boolean {
    return this.#options.peers
      .sessions(zone)
      .some(
        (session) =>
          !session.areDeclaredHostsKnown &&
          session.declaredHosts.awaitsFirstPoll(host) &&
          session.contact.isUp,
      );
  }

  /**
   * Looks up a host's policy at the first peer, by geo tag, that publishes one. Every cluster then picks the same. The
   * safeguards are those of the first peer that has any, because older versions publish none.
   */
  policies(zone: string): (host: string) => PublishedPolicy | undefined {
    const sessions = this.#sortedSessions(zone);
    return (host) => {
      const views = sessions.map(({ declaredHosts }) => declaredHosts);
      const policy = views.map((view) => view.policy(host)).find((each) => each !== undefined);
      const text = views.map((view) => view.policyText(host) ?? "").find(hasSafeguards);
      if (text === undefined) return policy;
      const { strategy, ...others } = policy ?? defaultPolicy;
      return { ...others, strategy: { ...strategy, ...publishedSafeguards(text) } };
    };
  }

  /** Looks up the namespace of a host's Gslb in the same way. It is `""` if no peer publishes one. */
  namespaces(zone: string): (host: string) => string {
    const sessions = this.#sortedSessions(zone);
    return (host) =>
      sessions
        .values()
        .map(({ declaredHosts }) => publishedNamespace(declaredHosts.policyText(host) ?? ""))
        .find((namespace) => namespace !== undefined) ?? "";
  }

  #sortedSessions(zone: string): ReturnType<Peers["sessions"]> {
    return this.#options.peers.sessions(zone).toSorted((a, b) => (a.geoTag < b.geoTag ? -1 : 1));
  }

  /** The hosts that a peer may still declare, because it has neither been transferred since startup nor polled for them. */
  unconfirmedAmong(zone: string, hosts: ReadonlySet<string>): readonly string[] {
    const unknown = this.#options.peers.sessions(zone).filter((session) => !session.areDeclaredHostsKnown);
    if (unknown.length === 0) return [];
    return [...hosts].filter((host) => unknown.some(({ declaredHosts }) => !declaredHosts.isPolled(host)));
  }

  /** Records events on the ZoneDelegation when its peer-only hosts, or their unsupported policies, change. */
  *report(zone: string, hosts: readonly string[]): Steps {
    const { zoneObject, events } = this.#options;
    const before = this.#reported.get(zone);
    const now = { hosts: hosts.join(), unsupported: yield* this.#unsupportedText(zone, hosts) };
    this.#reported.set(zone, now);
    const object = zoneObject(zone);
    if (object !== undefined && hosts.length > 0 && now.hosts !== before?.hosts)
      events.record(object, {
        type: "Normal",
        reason: "HostsWithoutGslb",
        message: peerOnlyText(truncatedList(hosts, listedHostsMax)),
      });
    const message = now.unsupported;
    if (message === undefined || message === before?.unsupported) return;
    this.#log.warn("a peer's policy is not supported", { zone, problem: message });
    if (object !== undefined)
      events.record(object, { type: "Warning", reason: "UnsupportedPolicy", message });
  }

  /** Records an event on the ZoneDelegation when the reason for refusing hosts changes. */
  reportOverBudget(zone: string, message: string | undefined): void {
    const object = message === this.#budgetProblems.get(zone) ? undefined : this.#options.zoneObject(zone);
    this.#budgetProblems.set(zone, message);
    if (object !== undefined && message !== undefined)
      this.#options.events.record(object, { type: "Warning", reason: "OverBudget", message });
  }

  /** Describes the first peer with such a policy. */
  *#unsupportedText(zone: string, hosts: readonly string[]): Steps<string | undefined> {
    // Thousands of hosts share a few policies.
    const settings = new Map<string, string | undefined>();
    for (const { geoTag, declaredHosts } of this.#options.peers.sessions(zone)) {
      const settingOf = (host: string): string | undefined => {
        const text = declaredHosts.policyText(host) ?? "";
        if (!settings.has(text)) settings.set(text, unsupportedSetting(text));
        return settings.get(text);
      };
      const affected: string[] = [];
      for (const host of hosts) {
        const parsedCount = settings.size;
        if (settingOf(host) !== undefined) affected.push(host);
        if (settings.size > parsedCount) yield;
      }
      if (affected.length > 0)
        return `peer ${geoTag} has a policy that this version does not support (${settingOf(affected[0]!)}) for ${truncatedList(affected, listedHostsMax)}, so answers may differ; upgrade this cluster`;
    }
    return undefined;
  }
}
