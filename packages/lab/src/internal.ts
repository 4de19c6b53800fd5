// For Meridian's other packages. `@meridian/console` re-exports all of this, so it must stay compatible.

export { labBodyBytesMax, startLabServer } from "./lab-server.ts";
export type { LabServer, LabServerOptions } from "./lab-server.ts";
export type { LabApiServer } from "./lab/lab-copy.ts";
export { labUsers } from "./lab/lab-users.ts";
export type { LabUser } from "./lab/lab-users.ts";
export { labLimits } from "./lab-state.ts";
export type {
  ArmedFault,
  CopiedPodRow,
  CopyCounters,
  CopyState,
  HistoryRecord,
  LabEvent,
  LabEventCode,
  LabLogEntry,
  LabState,
  PodRow,
  ServerCounters,
  SmallControllerState,
  TruthState,
  Writer,
} from "./lab-state.ts";
export { parseLabCommand } from "./lab-commands.ts";
export type {
  LabCommand,
  LabCommandAnswer,
  LabCommandName,
  LabRefusal,
  LabRefusalCode,
} from "./lab-commands.ts";
