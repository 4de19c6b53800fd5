import type { Runtime } from "@meridian/runtime";
import { ChallengeEvents } from "../../acme/challenge-events.ts";
import { Challenges } from "../../acme/challenges.ts";
import { FleetOwners } from "../../acme/fleet-owners.ts";
import { PeerChallenges } from "../../acme/peer-challenges.ts";
import type { OperatorConfig } from "../../config/operator-config.ts";
import { canonicalName } from "../../names/dns-name.ts";
import type { TaskScope } from "../../tasks/task-scope.ts";
import type { Sources } from "../sources.ts";
import type { Reconcilers } from "./reconcile.ts";

interface Inputs
  extends Pick<Sources, "events" | "peers" | "servedZones">, Pick<Reconcilers, "gslbs" | "peerOnlyHosts"> {
  readonly tasks: TaskScope;
}

/** Builds the publisher's stage for ACME challenges, and subscribes it to the peers and the zones. */
export function assembleChallenges(runtime: Runtime, config: OperatorConfig, inputs: Inputs): Challenges {
  const { peers, servedZones, gslbs, peerOnlyHosts, tasks } = inputs;
  const { geoTag, podNamespace, acmeNamespaces = [] } = config;
  const zones = (): readonly string[] => servedZones.zones.map(canonicalName);
  const owners = new FleetOwners({ geoTag, claims: gslbs.claims, peerOnlyHosts, peers, zones });
  const peerChallenges = new PeerChallenges(runtime.clock, { peers, tasks });
  const challenges = new Challenges({
    geoTag,
    trustedNamespaces: [podNamespace, ...acmeNamespaces],
    zones,
    owners,
    peers: peerChallenges,
    events: new ChallengeEvents(inputs.events, runtime.log),
  });

  const onOwnersChange = (): void => {
    owners.invalidate();
    challenges.invalidate();
  };
  peerChallenges.on("change", () => challenges.invalidate());
  peers.on("declaredHostsChange", onOwnersChange);
  servedZones.on("change", onOwnersChange);
  servedZones.on("remove", (zone) => challenges.forgetZone(canonicalName(zone)));
  return challenges;
}
