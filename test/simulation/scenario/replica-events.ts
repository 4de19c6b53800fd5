import type { CrashKind } from "@meridian/runtime/sim";
import type { Fleet } from "../fleet/fleet.ts";
import type { Tag } from "../fleet/fleet-map.ts";
import type { Replica } from "../fleet/replica.ts";
import { during, type Action, type Period } from "./events.ts";
import type { Step } from "./step.ts";

export interface ReplicaId {
  readonly tag: Tag;
  readonly index: number;
}

const nameOf = ({ tag, index }: ReplicaId): string => `${tag}-${index}`;

/** Returns the replica, and marks it as the one that is being broken. */
function trouble(fleet: Fleet, { tag, index }: ReplicaId): Replica {
  const set = fleet.cluster(tag).replicaSet!;
  return (set.troubled = set.replicas[index]!);
}

function restartOf(id: ReplicaId): Action {
  return {
    text: `${nameOf(id)} restarts`,
    act: (fleet) => void fleet.cluster(id.tag).replicaSet!.startReplicas(),
  };
}

export function replicaCrash(period: Period, id: ReplicaId, kind: CrashKind): readonly Step[] {
  const text = `${nameOf(id)} crashes (${kind})`;
  return during(period, { text, act: (fleet) => trouble(fleet, id).crash(kind) }, restartOf(id));
}

export function replicaPause(period: Period, id: ReplicaId): readonly Step[] {
  return during(
    period,
    { text: `${nameOf(id)} is paused`, act: (fleet) => trouble(fleet, id).node.pause() },
    { text: `${nameOf(id)} resumes`, act: (fleet) => trouble(fleet, id).node.resume() },
  );
}

/** The replica gets SIGTERM, answers for half of the period, and is replaced at its end. */
export function rollout(period: Period, id: ReplicaId): readonly Step[] {
  const act = (fleet: Fleet): void => void trouble(fleet, id).shutDown(period.forMs / 2);
  return during(period, { text: `${nameOf(id)} shuts down`, act }, restartOf(id));
}

/** Cuts one replica off from the API server, and from nothing else. */
export function lostApiServer(period: Period, id: ReplicaId): readonly Step[] {
  const lose = (fleet: Fleet): void => {
    fleet.simulation.partition(id.tag, trouble(fleet, id).node.name);
  };
  return during(
    period,
    { text: `${nameOf(id)} loses the API server`, act: lose },
    {
      text: `${nameOf(id)} reaches the API server again`,
      act: ({ simulation }) => simulation.heal(id.tag, nameOf(id)),
    },
  );
}

/** Cuts all replicas of a cluster off from the API server. */
export function apiOutage(period: Period, tag: Tag): readonly Step[] {
  const namesIn = (fleet: Fleet): readonly string[] =>
    fleet.cluster(tag).replicaSet!.replicas.map(({ node }) => node.name);
  return during(
    period,
    {
      text: `the API server of ${tag} is down`,
      act: (fleet) => namesIn(fleet).forEach((name) => fleet.simulation.partition(tag, name)),
    },
    {
      text: `the API server of ${tag} is back`,
      act: (fleet) => namesIn(fleet).forEach((name) => fleet.simulation.heal(tag, name)),
    },
  );
}
