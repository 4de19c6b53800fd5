import type { TcpProxy } from "../../test/support/tcp-proxy.ts";

/**
 * An API server in a separate process that clients are measured against. It holds ConfigMaps in the namespace `bench`.
 */
export interface BenchServer extends AsyncDisposable {
  readonly name: string;
  /** Writes a kubeconfig for a direct connection, or for the proxy at `url`. */
  kubeconfigFile(url?: string): Promise<string>;
  proxy(): Promise<TcpProxy & { readonly url: string }>;
  /** Ensures that `count` objects exist, named `object-0` and so on. */
  fill(count: number): Promise<void>;
  /** Updates each of the first `count` objects once, as fast as possible. */
  burst(count: number): Promise<void>;
  /** Updates one object with a single request. */
  update(index: number): Promise<void>;
}
