/** The memory of a DNS over TLS or HTTPS server, whose connections cost far more than plain ones. */
export interface TlsMemory {
  /** Lowers the default limits on connections and buffers, so that all listeners fit in this much. Default: no limit. */
  readonly memoryBytes?: number | undefined;
  /**
   * Whether the process has memory to spare. Called after connections have allocated about 1 MiB, so it can also collect
   * their garbage. If it returns false, half of them are closed, unless they are few. Default: no check.
   */
  readonly hasMemory?: (() => boolean) | undefined;
}

/** An idle connection takes a quarter of this, and one with a large unfinished handshake nearly all. */
const connectionBytesMax = 256 * 1024;

export function tlsConnectionsMax(memoryBytes: number = Infinity): number {
  return Math.ceil(memoryBytes / connectionBytesMax);
}
