/**
 * A deterministic simulator that runs many nodes in one process, on virtual time, from one seed.
 *
 * @module @meridian/runtime/sim
 */

export { Simulation } from "./simulation.ts";
export type { NodeOptions, RunOptions, SimLogLine, SimulationOptions } from "./simulation.ts";
export type { CrashKind, PauseKind, SimNode } from "./sim-node.ts";
export type { LinkConditions } from "./links.ts";
export type { TcpConditions } from "./fabric.ts";
export type { DiskConditions, Platter, SimDiskDevice } from "./sim-disk-device.ts";
