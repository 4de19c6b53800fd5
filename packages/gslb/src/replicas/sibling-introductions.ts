import type { DnsClient, ReceivedNotify } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import { liveName } from "../protocol/published-host.ts";
import type { ApiContact } from "./api-contact.ts";

export interface SiblingIntroductionsOptions {
  readonly dnsClient: Pick<DnsClient, "notify">;
  readonly contact: Pick<ApiContact, "state">;
  /** The UID of the DNS Service. Only readers of the API server know it, so an outside client cannot pose as a replica. */
  readonly token: () => string | undefined;
  /** The other replicas, according to the informer cache. */
  readonly cached: () => readonly Endpoint[];
}

/** Only the latest introductions are kept. */
const introducedMax = 8;

/**
 * Tells a replica that has lost the API server about the replicas that have started since. Without that, it would have
 * nobody to compare its data with after a rollout. An introduction is a NOTIFY whose MNAME is the token, and whose serial is
 * the DNS port.
 */
export class SiblingIntroductions {
  readonly #options: SiblingIntroductionsOptions;
  #introduced: readonly Endpoint[] = [];

  constructor(options: SiblingIntroductionsOptions) {
    this.#options = options;
  }

  /** The other replicas. Those that introduced themselves count until the informer cache is current again. */
  siblings(): readonly Endpoint[] {
    const { lostSeconds, isCatchingUp } = this.#options.contact.state;
    if (lostSeconds === 0 && !isCatchingUp) this.#introduced = [];
    const cached = this.#options.cached();
    const others = this.#introduced.filter(({ address }) => !cached.some((each) => each.address === address));
    return [...cached, ...others];
  }

  /** Resolves when the replica has acknowledged the NOTIFY, or after the last retry. */
  async introduceTo(server: Endpoint, zone: string, signal: AbortSignal): Promise<void> {
    const mname = this.#options.token();
    if (mname === undefined) return;
    const times = { refresh: 0, retry: 0, expire: 0, minimum: 0, ttl: 0 };
    const soa = { mname, rname: ".", serial: server.port, ...times };
    await this.#options.dnsClient.notify({ zone: liveName("", zone), soa, servers: [server], signal });
  }

  /** @returns whether the NOTIFY was an introduction */
  handle({ mname, serial: port, from: { address } }: ReceivedNotify): boolean {
    if (mname === undefined || port === undefined || mname !== this.#options.token()) return false;
    const isKnown = this.siblings().some((sibling) => sibling.address === address);
    if (!isKnown) this.#introduced = [...this.#introduced, { address, port }].slice(-introducedMax);
    return true;
  }
}
