/**
 * Test tools for controllers: a fake clock, an in-memory API server, fault injection and randomized informer tests.
 *
 * @module @meridian/controller/testing
 */

export { testApi } from "./test-api.ts";
export type { TestApi, TestApiOptions } from "./test-api.ts";
export { FakeClock, testRuntime } from "./test-runtime.ts";
export type { TestRuntime, TestRuntimeOptions } from "./test-runtime.ts";
export {
  FakeApiServer,
  /** @deprecated Use `FakeApiServer`. */
  FakeApiServer as ApiTruth,
} from "./fake-api/fake-api-server.ts";
export type {
  FakeApiServerOptions,
  /** @deprecated Use `FakeApiServerOptions`. */
  FakeApiServerOptions as ApiTruthOptions,
  RequestCounts,
  /** @deprecated Use `RequestCounts`. */
  RequestCounts as TruthCounts,
} from "./fake-api/fake-api-server.ts";
export type {
  RecordedWrite,
  /** @deprecated Use `RecordedWrite`. */
  RecordedWrite as TruthChange,
} from "./fake-api/fake-history.ts";
export * from "./faults/index.ts";
export { httpTo } from "./faults/http-to.ts";
export {
  checkInformers,
  /** @deprecated Use `checkInformers`. */
  checkInformers as checkCopies,
} from "./programs/check-informers.ts";
export type { CheckOptions } from "./programs/check-informers.ts";
export {
  runProgram,
  /** @deprecated Use `runProgram`. */
  runProgram as playProgram,
} from "./programs/run-program.ts";
export type { ModelObject, ModelOptions, ModelSubject, ModelWorld } from "./programs/run-program.ts";
export { randomProgram } from "./programs/program.ts";
export type { Act, Program } from "./programs/program.ts";
export { HandlerHistory } from "./programs/handler-history.ts";
