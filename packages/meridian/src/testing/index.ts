/**
 * Starts a Kubernetes-compatible API server in a test.
 *
 * @module @meridian/meridian/testing
 */

export type { CrdSource } from "../crds/read-crds.ts";
export { startTestCluster } from "./test-cluster.ts";
export type {
  ControllerDependencies,
  Stoppable,
  TestCluster,
  TestClusterOptions,
  TestWaitOptions,
} from "./test-cluster.ts";
