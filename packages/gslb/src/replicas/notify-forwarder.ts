import type { DnsClient, ReceivedNotify, TsigKey } from "@meridian/dns";
import type { Clock, Endpoint, Random } from "@meridian/runtime";
import { NotifyThrottle } from "../peers/notify-throttle.ts";
import type { Peers } from "../peers/peers.ts";
import type { TaskScope } from "../tasks/task-scope.ts";

export interface NotifyForwarderOptions {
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
 * Handles NOTIFYs from peers. The DNS replicas share one address, so a NOTIFY reaches only one of them, which forwards it
 * to the others with its random replica ID in place of the serial, which moves to the SOA's REFRESH field. A forwarded
 * NOTIFY is not forwarded again, and a replica ignores its own.
 *
 * `NotifyThrottle` limits the forwarded NOTIFYs for each peer and zone.
 */
export class NotifyForwarder {
  readonly #clock: Clock;
  readonly #options: NotifyForwarderOptions;
  readonly #replicaId: number;
  readonly #latest = new Map<string, LatestNotify>();

  constructor(
    { clock, random }: { readonly clock: Clock; readonly random: Random },
    options: NotifyForwarderOptions,
  ) {
    this.#clock = clock;
    this.#options = options;
    this.#replicaId = Math.floor(random.float() * (maxReplicaId + 1));
  }

  handle({ zone, serial, refresh, mname, key }: Omit<ReceivedNotify, "from">): void {
    if (serial === this.#replicaId) return;
    const { peers } = this.#options;
    const isForwarded = serial !== undefined && serial <= maxReplicaId;
    // Earlier versions forward no serial, and set REFRESH to 0.
    const peerSerial = isForwarded ? refresh || undefined : serial;
    const sender = peers.handleNotify({
      zone,
      mname: isName(mname) ? mname : undefined,
      key,
      serial: peerSerial,
    });
    if (sender === undefined || isForwarded) return;
    const id = `${zone} ${sender}`;
    const latest: LatestNotify = this.#latest.get(id) ?? {
      throttle: new NotifyThrottle(this.#clock, () => this.#send(latest)),
      zone,
      mname: rootName,
      serial: 0,
      signedBy: undefined,
      sending: undefined,
    };
    // Sign the forwarded NOTIFY only if the original was authenticated.
    const isAuthenticated = key !== undefined && key === peers.key?.name;
    latest.mname = isName(mname) ? mname : rootName;
    latest.serial = serial ?? 0;
    latest.signedBy = isAuthenticated ? peers.key : undefined;
    this.#latest.set(id, latest);
    latest.throttle.trigger({ isAuthenticated, serial });
  }

  #send(latest: LatestNotify): void {
    const { dnsClient, tasks, replicas } = this.#options;
    const servers = replicas();
    if (servers.length < 2) return;
    const { zone, mname, signedBy } = latest;
    const times = { refresh: latest.serial, retry: 0, expire: 0, minimum: 0, ttl: 0 };
    const soa = { mname, rname: rootName, serial: this.#replicaId, ...times };
    latest.sending?.abort(new Error("superseded by a newer NOTIFY"));
    latest.sending = tasks.child();
    latest.sending.start("forwarded notify", async (signal) => {
      await dnsClient.notify({ zone, soa, servers, signal, key: signedBy });
    });
  }
}

/** The latest NOTIFY from one sender for one zone, and the state of forwarding it. */
interface LatestNotify {
  readonly throttle: NotifyThrottle;
  readonly zone: string;
  mname: string;
  serial: number;
  signedBy: TsigKey | undefined;
  sending: TaskScope | undefined;
}

/** The MNAME that is forwarded if the NOTIFY did not name its sender. */
const rootName = ".";

function isName(mname: string | undefined): mname is string {
  return mname !== undefined && mname !== "" && mname !== rootName;
}
