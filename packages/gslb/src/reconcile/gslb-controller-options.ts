import type { ControllerMeter, Lister } from "@meridian/controller";
import type { Tracer } from "@meridian/runtime";
import type { GslbAdmission } from "../budget/gslb-admission.ts";
import type { CacheBudget } from "../cache/budget/cache-budget.ts";
import type { GslbsWithGrace } from "../cache/gslbs-with-grace.ts";
import type { EmbeddedIngressOptions } from "../ingresses/embedded-ingress-controller.ts";
import type { ReferenceSource } from "../references/reference-source.ts";
import type { Gslb } from "../resources/gslb.ts";
import type { HostStates } from "../standing/host-states.ts";
import type { GslbWriterOptions } from "../status/gslb-writer.ts";
import type { GslbObserver } from "./gslb-observer.ts";
import type { SnapshotBuilder } from "./snapshot-builder.ts";
import type { HostTracker } from "./tracked-hosts.ts";

export interface GslbControllerOptions {
  readonly client: GslbWriterOptions["client"];
  readonly cache: GslbWriterOptions["cache"] &
    EmbeddedIngressOptions["cache"] &
    ReferenceSource & {
      readonly budget?: Pick<CacheBudget, "setPlanned"> | undefined;
      readonly legacyGslbs?: Pick<Lister<Gslb>, "get">;
      readonly gslbs: Partial<Pick<GslbsWithGrace, "setStatus" | "setLastValidStrategy">> & {
        readonly lister: Pick<Lister<Gslb>, "keys">;
      };
    };
  readonly events: GslbWriterOptions["events"];
  readonly snapshots: SnapshotBuilder;
  readonly peers: HostTracker;
  readonly hostStates?: Pick<HostStates, "set">;
  /** Default: there is no memory budget. */
  readonly admission?: Pick<GslbAdmission, "reserve" | "setAddresses" | "check" | "forget"> | undefined;
  /** The load-balanced zones that are currently served. */
  readonly zones: () => readonly string[];
  /** Only the leader writes to the API server. Default: this replica is the leader. */
  readonly isLeader?: () => boolean;
  readonly observer?: GslbObserver;
  readonly tracer?: Tracer | undefined;
  readonly meter?: ControllerMeter | undefined;
}
