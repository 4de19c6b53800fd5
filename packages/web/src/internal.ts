// For Meridian's other packages. These exports can change in any release.

export { servePageFile, type PageFiles } from "./http/page-files.ts";
export { Fields, jsonBody } from "./http/request-body.ts";
export { checkCommand, checkSameOrigin } from "./http/request-checks.ts";
export { respondJson, respondText } from "./http/respond-text.ts";
export { secureHandler } from "./http/secure-handler.ts";
export { StateStreams, type StateEvent, type StateSource } from "./http/state-stream.ts";
