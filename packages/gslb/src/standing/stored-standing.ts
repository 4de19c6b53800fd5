import { isTargets } from "../decide/address-family.ts";
import type { HostState, PeerStanding } from "../decide/traffic/standing.ts";
import type { ClusterEvent } from "../decide/traffic/traffic-state.ts";
import type { FlapState } from "../peers/flap-damping.ts";
import { phases } from "../protocol/host-report.ts";
import {
  arrayOf,
  either,
  isBoolean,
  isNumber,
  isStrings,
  isTime,
  objectOf,
  oneOf,
  optional,
  recordOf,
  type Shape,
} from "../resources/json-shape.ts";
import type { Outage, Outages } from "./outages.ts";
import type { ClusterStanding, Verdict } from "./verdicts.ts";

/** What the `StandingStore` holds. A key is `<kind>/<host or zone>`. */
export interface StoredKinds {
  readonly host: Omit<HostState, "isOverruled">;
  readonly cluster: ClusterStanding;
  readonly outages: Outages;
}

const isStanding = objectOf<PeerStanding>({
  phase: optional(oneOf(...phases)),
  since: optional(isTime),
  reapplyBy: optional(isTime),
  served: optional(isNumber),
  addresses: optional(isTargets),
  lacksBackend: optional(isBoolean),
  isObserved: optional(isBoolean),
});

const isFlapState = objectOf<FlapState>({
  outagesAt: arrayOf(isTime),
  hold: optional(objectOf<NonNullable<FlapState["hold"]>>({ ms: isNumber, until: isTime })),
});

type StoredEvent<Kind> = Extract<ClusterEvent, { kind: Kind }> & { readonly at: number };

const isEvent = either(
  objectOf<StoredEvent<"recovery">>({
    kind: oneOf("recovery"),
    number: isNumber,
    at: isTime,
    wasCutOff: isBoolean,
    outageSeconds: isNumber,
  }),
  objectOf<StoredEvent<"failback">>({
    kind: oneOf("failback"),
    number: isNumber,
    at: isTime,
    hosts: optional(isStrings),
    knownUntil: optional(isTime),
  }),
);

export const storedShapes: { readonly [Kind in keyof StoredKinds]: Shape<StoredKinds[Kind]> } = {
  host: objectOf<StoredKinds["host"]>({
    own: isStanding,
    event: isNumber,
    deletedAt: optional(isTime),
    peers: optional(recordOf(isStanding)),
  }),
  cluster: objectOf<ClusterStanding>({
    verdicts: recordOf(
      objectOf<Verdict>({
        id: isNumber,
        fault: optional(oneOf("down", "cut off")),
        startsDelay: isBoolean,
        isFinal: isBoolean,
        flaps: isFlapState,
      }),
    ),
    events: arrayOf(isEvent),
    requests: recordOf(isTime),
  }),
  outages: recordOf(
    objectOf<Outage>({
      id: isNumber,
      since: isTime,
      end: optional(isTime),
      isReportable: isBoolean,
      isLong: isBoolean,
      isolatedSince: optional(isTime),
      isolation: optional(oneOf("short", "long")),
      parent: optional(oneOf("reached", "lost")),
      heldUntil: optional(isTime),
      flaps: isFlapState,
    }),
  ),
};
