import type { ResourceDefinition } from "../definition.ts";
import { builtIn } from "./built-in.ts";
import { pathColumn } from "./cells.ts";
import { integer, kind, object, text, time } from "./schema-nodes.ts";

/** Leases (coordination.k8s.io/v1), used for leader election. */
export const leases: ResourceDefinition = builtIn({
  group: "coordination.k8s.io",
  kind: "Lease",
  schema: kind("Lease is a time-limited lock, used for leader election and heartbeats.", {
    spec: object("Specification of the lease.", {
      holderIdentity: text("Identity of the current holder."),
      leaseDurationSeconds: integer(
        "Seconds that candidates must wait after the last renewal before they acquire the lease.",
      ),
      acquireTime: time("Time at which the current holder acquired the lease."),
      renewTime: time("Time at which the current holder last renewed the lease."),
      leaseTransitions: integer("Number of times the lease has changed holders."),
      strategy: text("Strategy for choosing the holder in coordinated leader election."),
      preferredHolder: text("Candidate that the current holder should give up the lease to."),
    }),
  }),
  columns: [pathColumn("Holder", ".spec.holderIdentity", "Identity of the current holder.")],
  rules: {
    allowsUnconditionalUpdate: false,
    allowsCreateOnUpdate: true,
    microTimes: [
      ["spec", "acquireTime"],
      ["spec", "renewTime"],
    ],
  },
});
