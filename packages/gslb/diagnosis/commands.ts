// For Meridian's commands. These exports need Node.js, and can change in any release.

export { checkManifests } from "./plan/check-manifests.ts";
export { graceData, graceEnd, graceLabel, parseGraceRecords } from "../src/cache/grace-record.ts";
export { moveStep, moveStepsMax, parseDrainMove, withDrainMove } from "../src/reports/drain-move.ts";
export { nameServerRefusal } from "../src/delegation/name-server-drain.ts";
export {
  drainAuthor,
  parseNameServerDrain,
  withDrainAuthor,
  withNameServerDrain,
} from "../src/reports/drain-object.ts";
export { reportLabel, reportRecords } from "../src/protocol/cluster-report.ts";
export { hostReportLabel } from "../src/protocol/host-report.ts";
export { metadataName } from "../src/protocol/published-host.ts";
