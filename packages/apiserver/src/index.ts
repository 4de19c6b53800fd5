/**
 * A Kubernetes-compatible API server. Built-in and custom kinds are both described as data (`resource/definition.ts`)
 * and served by the same handlers (`verbs/`).
 *
 * The built-in kinds come from `@meridian/kube/built-in`, and their defaults and validation from `resource/rules/`.
 *
 * @module @meridian/apiserver
 */

export { createApiServer } from "./api-server.ts";
export type { ApiServer, ApiServerOptions } from "./api-server.ts";
export { requestBodyBytesMax } from "./http/body.ts";
export { serviceRangeProblems } from "./context/service-ranges.ts";
export type { ServiceRangeOptions } from "./context/service-ranges.ts";
export type { BackgroundController } from "./server/start-background.ts";
export type {
  AuthorizationDecision,
  Authorizer,
  RequestAttributes,
  TokenIdentity,
  UserInfo,
} from "./access/identity.ts";

export type { TokenAlgorithm } from "./access/token-signer.ts";

export {
  StorageError,
  defaultRetention,
  migrateToEtcd,
  openEtcdStorage,
  openLmdbStorage,
  openMemoryStorage,
} from "./storage/index.ts";
export type {
  EtcdOptions,
  EtcdStorageOptions,
  LmdbStorageOptions,
  MemoryStorageOptions,
  MigrationResult,
  RetentionPolicy,
  Storage,
  StorageErrorCode,
} from "./storage/index.ts";
