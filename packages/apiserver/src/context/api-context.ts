import type { Runtime } from "@meridian/runtime";
import type { AccessControl } from "../access/access-control.ts";
import type { UserInfo } from "../access/identity.ts";
import type { TokenSigner } from "../access/token-signer.ts";
import type { Warnings } from "../http/warnings.ts";
import type { ObjectStore } from "../objects/object-store.ts";
import type { ResourceRegistry } from "../resource/registry.ts";
import type { AdmissionPlugin } from "./admission-plugin.ts";
import type { OpenStreams } from "./open-streams.ts";
import type { RequestCounts } from "./request-counts.ts";
import type { ServiceRanges } from "./service-ranges.ts";
import type { WriteLedger } from "./write-ledger.ts";

/** The dependencies shared by request handlers and background controllers. */
export interface ApiContext {
  readonly runtime: Runtime;
  readonly objects: ObjectStore;
  readonly registry: ResourceRegistry;
  /** Aborts when the server closes. */
  readonly closing: AbortSignal;
  readonly streams: OpenStreams;
  readonly requests: RequestCounts;
  readonly ledger: WriteLedger;
  readonly userOfStaticToken: (token: string) => UserInfo | undefined;
  readonly access: AccessControl;
  readonly signer: TokenSigner;
  readonly serviceRanges: ServiceRanges;
  readonly admission: readonly AdmissionPlugin[];
  /** The client whose write request is being served. Unset for the server's own writes. */
  readonly requester?: {
    readonly user: UserInfo;
    readonly warnings?: Warnings;
    readonly urlName?: string | undefined;
  };
}
