import { parseMessage, type Message } from "@meridian/dns";
import { boot } from "@meridian/meridian/internal/testdata/simulated-cluster";
import type { Runtime } from "@meridian/runtime";
import type { CrashKind, SimNode } from "@meridian/runtime/sim";
import { dnsAddressesOf, parentAddress, siteOf, type Tag } from "../fleet/fleet-map.ts";
import type { DnsFault, Member, MemberOptions } from "../fleet/member.ts";
import { answerAsPlugin } from "./plugin-answer.ts";
import { K8gbObjects } from "./k8gb-objects.ts";
import { K8gbOperator } from "./k8gb-operator.ts";

interface ProcessState {
  readonly runtime: Runtime;
  readonly operator: K8gbOperator;
  /** When CoreDNS finished syncing its cache. */
  syncedSinceMs?: number;
}

const syncMs = { min: 100, max: 1_500 };
const hourMs = 3_600_000;
const clientSubnetOption = 8;

/** One cluster of the simulated fleet that runs k8gb and CoreDNS with its plugin. */
export class K8gbCluster implements Member {
  readonly kind = "k8gb";
  readonly tag: Tag;
  readonly node: SimNode;
  readonly user: K8gbObjects;
  dnsFault: DnsFault | undefined;
  deadAddress: string | undefined;
  failedAtMs: number = Number.NEGATIVE_INFINITY;
  readonly clockMovedAtMs: number = Number.NEGATIVE_INFINITY;
  readonly isDiskBroken = false;
  readonly #options: MemberOptions;
  #current: ProcessState | undefined;
  #hangingUntilMs: number | undefined;
  #resumedAtMs = 0;

  constructor(options: MemberOptions, node: SimNode) {
    const { tag, simulation, settings } = options;
    this.tag = tag;
    this.node = node;
    this.#options = options;
    this.user = new K8gbObjects(settings.zones, () => simulation.nowMs);
  }

  get up(): boolean {
    return this.#current !== undefined;
  }

  get answersSinceMs(): number | undefined {
    return this.#current?.syncedSinceMs;
  }

  get worksSinceMs(): number | undefined {
    const sinceMs = this.#current?.syncedSinceMs;
    return sinceMs === undefined || this.#hangingUntilMs !== undefined
      ? undefined
      : Math.max(sinceMs, this.#resumedAtMs);
  }

  async start(): Promise<void> {
    if (this.#current !== undefined) return;
    const { simulation, settings, tag } = this.#options;
    const runtime = boot(this.node);
    const operator = new K8gbOperator(runtime, {
      tag,
      peers: settings.tags.filter((other) => other !== tag),
      objects: this.user,
      addresses: dnsAddressesOf(tag, settings),
      edge: { address: parentAddress, port: settings.edgePort },
      periodMs: settings.periodMs,
      zonePeriodMs: settings.zonePeriodMs,
    });
    const current: ProcessState = { runtime, operator };
    this.#current = current;
    this.user.watcher = operator;
    for (const address of dnsAddressesOf(tag, settings)) await this.#serve(current, address);
    if (this.#hangingUntilMs === undefined) operator.hang(false);
    operator.run();
    const random = simulation.random(`k8gb/${tag}`);
    await runtime.clock.sleep(syncMs.min + random.float() * (syncMs.max - syncMs.min));
    current.syncedSinceMs = simulation.nowMs;
  }

  crash(kind: CrashKind): void {
    if (this.#current === undefined) return;
    this.#current = undefined;
    this.#hangingUntilMs = undefined;
    this.user.watcher = undefined;
    this.failedAtMs = this.#options.simulation.nowMs;
    this.node.crash(kind);
  }

  moveClock(): void {
    // The k8gb model does not use the wall clock.
  }

  /** Suspends or resumes the operator. CoreDNS keeps answering. */
  hang(isHanging: boolean): void {
    if (this.#current === undefined) return;
    this.#hangingUntilMs = isHanging ? Infinity : undefined;
    if (!isHanging) this.#resumedAtMs = this.#options.simulation.nowMs;
    this.#current.operator.hang(isHanging);
  }

  /** Answers a query as CoreDNS would now, bypassing the network. */
  answer(query: Message, client: string): Uint8Array {
    const { simulation, settings } = this.#options;
    const content = {
      synced: this.answersSinceMs !== undefined,
      zones: settings.zones.map(({ name }) => name),
      endpoints: this.user.endpoints(),
      siteOf,
      serial: Math.floor(simulation.nowMs / hourMs) * (hourMs / 1000),
    };
    const random = simulation.random(`plugin/${this.tag}`);
    return answerAsPlugin(content, query, { client: subnetOf(query) ?? client, random });
  }

  async #serve({ runtime }: ProcessState, address: string): Promise<void> {
    await runtime.network.serveUdp({
      address,
      port: 53,
      // oxlint-disable-next-line max-params -- the shape of AnswerDatagram
      answer: (input, offset, length, client, output) => {
        if (this.dnsFault === "drop" || this.deadAddress === address) return 0;
        let query: Message;
        try {
          query = parseMessage(input.slice(offset, offset + length));
        } catch {
          return 0;
        }
        if (query.response) return 0;
        const octets = this.answer(query, client.address);
        output.set(octets);
        if (this.dnsFault === "servfail") output[3] = (output[3]! & 0xf0) | 2;
        return octets.length;
      },
    });
  }
}

/** The address of an EDNS client subnet, IPv4 only. */
function subnetOf(query: Message): string | undefined {
  const octets = query.edns?.options.find(({ code }) => code === clientSubnetOption)?.octets;
  if (octets === undefined || octets[1] !== 1) return undefined;
  return [0, 1, 2, 3].map((index) => octets[4 + index] ?? 0).join(".");
}
