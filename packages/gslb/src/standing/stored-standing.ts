import * as v from "valibot";
import type { HostState, PeerStanding } from "../decide/traffic/standing.ts";
import type { ClusterEvent } from "../decide/traffic/traffic-state.ts";
import { targetsSchema } from "../names/address-family.ts";
import type { FlapState } from "../peers/flap-damping.ts";
import { phases } from "../protocol/host-report.ts";
import { finite, objectOf, recordOf, strings, time, type Schema } from "../resources/stored-json.ts";
import type { Outage, Outages } from "./outages.ts";
import type { ClusterStanding, Verdict } from "./verdicts.ts";

/** What the `StandingStore` holds. A key is `<kind>/<host or zone>`. */
export interface StoredKinds {
  readonly host: Omit<HostState, "isOverruled">;
  readonly cluster: ClusterStanding;
  readonly outages: Outages;
}

const standingSchema = objectOf<PeerStanding>({
  phase: v.optional(v.picklist(phases)),
  since: v.optional(time),
  reapplyBy: v.optional(time),
  slowStartAt: v.optional(time),
  share: v.optional(finite),
  served: v.optional(finite),
  addresses: v.optional(targetsSchema),
  lacksBackend: v.optional(v.boolean()),
  isObserved: v.optional(v.boolean()),
});

const flapsSchema = objectOf<FlapState>({
  outagesAt: v.array(time),
  hold: v.optional(objectOf<NonNullable<FlapState["hold"]>>({ ms: finite, until: time })),
});

type StoredEvent<Kind> = Extract<ClusterEvent, { kind: Kind }> & { readonly at: number };

const eventSchema = v.union([
  objectOf<StoredEvent<"recovery">>({
    kind: v.literal("recovery"),
    number: finite,
    at: time,
    wasCutOff: v.boolean(),
    outageSeconds: finite,
  }),
  objectOf<StoredEvent<"failback">>({
    kind: v.literal("failback"),
    number: finite,
    at: time,
    hosts: v.optional(strings),
    knownUntil: v.optional(time),
  }),
]);

export const storedSchemas: { readonly [Kind in keyof StoredKinds]: Schema<StoredKinds[Kind]> } = {
  host: objectOf<StoredKinds["host"]>({
    own: standingSchema,
    event: finite,
    deletedAt: v.optional(time),
    peers: v.optional(recordOf(standingSchema)),
  }),
  cluster: objectOf<ClusterStanding>({
    verdicts: recordOf(
      objectOf<Verdict>({
        id: finite,
        fault: v.optional(v.picklist(["down", "cut off"])),
        startsDelay: v.boolean(),
        isFinal: v.boolean(),
        flaps: flapsSchema,
      }),
    ),
    events: v.array(eventSchema),
    requests: recordOf(time),
  }),
  outages: recordOf(
    objectOf<Outage>({
      id: finite,
      since: time,
      end: v.optional(time),
      isReportable: v.boolean(),
      isLong: v.boolean(),
      isolatedSince: v.optional(time),
      isolation: v.optional(v.picklist(["short", "long"])),
      parent: v.optional(v.picklist(["reached", "lost"])),
      heldUntil: v.optional(time),
      flaps: flapsSchema,
    }),
  ),
};
