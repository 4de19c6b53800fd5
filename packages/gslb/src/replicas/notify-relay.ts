import type { DnsClient, NotifyHint, TsigKey } from "@meridian/dns";
import type { Clock, Endpoint, Random } from "@meridian/runtime";
import { NotifyThrottle } from "../peers/notify-throttle.ts";
import type { Peers } from "../peers/peers.ts";
import type { TaskScope } from "../tasks/task-scope.ts";

export interface NotifyRelayOptions {
  readonly peers: Pick<Peers, "handleNotify" | "key">;
  readonly dnsClient: Pick<DnsClient, "notify">;
  readonly tasks: TaskScope;
  /** The DNS endpoints of all replicas in this cluster, possibly including this one. */
  readonly replicas: () => readonly Endpoint[];
}

/**
 * Serials up to this value are replica IDs. A view's real serial is at least the Unix time in seconds, which passed
 * this value in January 1970.
 */
const maxReplicaId = 0xf_ffff;
/**
 * Handles NOTIFYs from peers. The DNS replicas share one address, so a NOTIFY reaches only one of them, which relays it
 * to the others with its random replica ID in place of the serial, which moves to the SOA's REFRESH field. A relayed
 * NOTIFY is not relayed again, and a replica ignores its own.
 *
 * At most one NOTIFY per second and peer is relayed, or ten if they are authenticated.
 */
export class NotifyRelay {
  readonly #clock: Clock;
  readonly #options: NotifyRelayOptions;
  readonly #replicaId: number;
  readonly #relays = new Map<string, Relay>();

  constructor(
    { clock, random }: { readonly clock: Clock; readonly random: Random },
    options: NotifyRelayOptions,
  ) {
    this.#clock = clock;
    this.#options = options;
    this.#replicaId = Math.floor(random.float() * (maxReplicaId + 1));
  }

  handle({ zone, serial, refresh, mname, key }: Omit<NotifyHint, "from">): void {
    if (serial === this.#replicaId) return;
    const { peers } = this.#options;
    const isRelayed = serial !== undefined && serial <= maxReplicaId;
    // Earlier versions relay no serial, and set REFRESH to 0.
    const peerSerial = isRelayed ? refresh || undefined : serial;
    const sender = peers.handleNotify({
      zone,
      mname: isName(mname) ? mname : undefined,
      key,
      serial: peerSerial,
    });
    if (sender === undefined || isRelayed) return;
    const relayKey = `${zone} ${sender}`;
    const relay: Relay = this.#relays.get(relayKey) ?? {
      throttle: new NotifyThrottle(this.#clock, () => this.#send(relay)),
      zone,
      mname: rootName,
      serial: 0,
      signedBy: undefined,
      sending: undefined,
    };
    // Sign the relayed NOTIFY only if the original was authenticated.
    const isAuthenticated = key !== undefined && key === peers.key?.name;
    relay.mname = isName(mname) ? mname : rootName;
    relay.serial = serial ?? 0;
    relay.signedBy = isAuthenticated ? peers.key : undefined;
    this.#relays.set(relayKey, relay);
    relay.throttle.trigger({ isAuthenticated });
  }

  #send(relay: Relay): void {
    const { dnsClient, tasks, replicas } = this.#options;
    const servers = replicas();
    if (servers.length < 2) return;
    const { zone, mname, signedBy } = relay;
    const times = { refresh: relay.serial, retry: 0, expire: 0, minimum: 0, ttl: 0 };
    const soa = { mname, rname: rootName, serial: this.#replicaId, ...times };
    relay.sending?.abort(new Error("superseded by a newer NOTIFY"));
    relay.sending = tasks.child();
    relay.sending.start("relayed notify", async (signal) => {
      await dnsClient.notify({ zone, soa, servers, signal, key: signedBy });
    });
  }
}

/** The latest NOTIFY from one sender for one zone, and the state of relaying it. */
interface Relay {
  readonly throttle: NotifyThrottle;
  readonly zone: string;
  mname: string;
  serial: number;
  signedBy: TsigKey | undefined;
  sending: TaskScope | undefined;
}

/** The MNAME that is relayed if the NOTIFY did not name its sender. */
const rootName = ".";

function isName(mname: string | undefined): mname is string {
  return mname !== undefined && mname !== "" && mname !== rootName;
}
