import type { InformerOptions } from "@meridian/controller";
import type { TcpProxy } from "../tcp-proxy.ts";

/** `admin` has every permission. `restricted` has only those granted by `allow`. */
export type ServerUser = "admin" | "restricted";

/** How a user authenticates. */
export type Credential = "certificate" | "token";

/** Permissions to grant to the restricted user on one resource in one namespace. */
export interface AllowedAccess {
  readonly namespace: string;
  readonly group: string;
  readonly resource: string;
  readonly verbs: readonly string[];
}

/** The wire format that informers request. */
export type WireFormatOptions = Pick<InformerOptions, "wireFormat">;

/** A Kubernetes API server that the suite runs against: a real one, or ours. */
export interface ServerUnderTest extends AsyncDisposable {
  readonly name: string;
  /** The wire format that informers request from this server. Default: JSON. */
  readonly informerOptions?: WireFormatOptions;
  /** Returns a kubeconfig. `url` points it at a proxy, and `by` selects the credential (default: certificate). */
  kubeconfig(user: ServerUser, options?: { readonly url?: string; readonly by?: Credential }): string;
  /** Starts a proxy in front of the server. It is closed with the server at the latest. */
  proxy(): Promise<TcpProxy & { readonly url: string }>;
  /** Grants permissions to the restricted user. They may take a moment to apply. */
  allow(access: AllowedAccess): Promise<void>;
  /** Compacts all history, so that a watch from any older version fails as expired. Open watches may end. */
  compactHistory(): Promise<void>;
  /** Stops the server, gracefully or as by SIGKILL, and restarts it at the same address with its stored data. */
  restart(how: "in order" | "killed"): Promise<void>;
}
