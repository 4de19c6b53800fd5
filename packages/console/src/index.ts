export type { ConsoleBackend, ConsoleFailback, ConsoleFaults } from "./console-backend.ts";
export type {
  ActionResult,
  ConsoleError,
  ConsoleEvents,
  ConsoleRoutes,
  DnsAnswer,
  DnsQuery,
  DrainRequest,
  DrainScope,
  FailbackRequest,
  Fault,
  FleetUpdate,
} from "./console-protocol.ts";
export { consoleBodyBytesMax, startConsoleServer } from "./http/console-server.ts";
export type { ConsoleServer, ConsoleServerOptions } from "./http/console-server.ts";
export type { PageFiles } from "@meridian/web/internal";
export {
  labBodyBytesMax,
  labLimits,
  labUsers,
  parseLabCommand,
  startLabServer,
} from "@meridian/lab/internal";
export type {
  ArmedFault,
  CopiedPodRow,
  CopyCounters,
  CopyState,
  HistoryRecord,
  LabApiServer,
  LabCommand,
  LabCommandAnswer,
  LabCommandName,
  LabEvent,
  LabEventCode,
  LabLogEntry,
  LabRefusal,
  LabRefusalCode,
  LabServer,
  LabServerOptions,
  LabState,
  LabUser,
  PodRow,
  ServerCounters,
  SmallControllerState,
  TruthState,
  Writer,
} from "@meridian/lab/internal";

/** The folder of the built page. Pass its files to `startConsoleServer` or `startLabServer` as `page`. */
export const pageFolder: URL = new URL("./site/", import.meta.url);
