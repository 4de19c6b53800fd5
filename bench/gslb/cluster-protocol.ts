/** The configuration of a benchmark cluster, for any `ClusterProgram`. */
export interface ClusterConfig {
  readonly tag: string;
  readonly tags: readonly string[];
  readonly network: string;
  /** The number of applications whose objects exist before the cluster starts. */
  readonly applications: number;
  /** How many of them already have a Gslb. The others get one through `apply`. */
  readonly gslbs: number;
  readonly periodSeconds: number;
  /** The strategy of every Gslb. Default: failover, with the first cluster as the primary. */
  readonly strategy?: "failover" | "roundRobin" | undefined;
  /** Additional operator settings. */
  readonly environment?: Readonly<Record<string, string>> | undefined;
}

/** A cluster's counters since its process started. Counters that a program does not measure are 0. */
export interface ClusterCounts {
  /** User and system time of everything in the cluster's process, in ms: API server, operator and DNS server. */
  readonly cpuMs: number;
  readonly residentMiB: number;
  /** Messages that its DNS server answered, over every transport. */
  readonly dnsMessages: number;
  readonly tcpConnections: number;
  /** Requests of its operator to its API server. */
  readonly apiRequests: number;
  /** The POST, PUT, PATCH and DELETE requests among them. */
  readonly apiWrites: number;
  readonly reconciles: number;
}

/** Timestamps are `machineMs` values, which are comparable between processes. */
export interface ClusterCommands {
  /** Creates the objects. */
  prepare(setting: ClusterConfig): Promise<void>;
  /** Starts the cluster. @returns the milliseconds from the operator's start until it answers */
  start(): Promise<number>;
  /** Restarts the cluster from its stored state. @returns the same as `start` */
  restart(): Promise<number>;
  /** Sets the readiness of an application's only endpoint. @returns when the write was accepted */
  setReady(index: number, ready: boolean): Promise<number>;
  /** Creates Gslbs. @returns when the first was sent and the last was accepted */
  apply(from: number, to: number): Promise<{ readonly startedMs: number; readonly endedMs: number }>;
  counts(): Promise<ClusterCounts>;
  /** How often any host has failed over from its primary. */
  failovers(): Promise<number>;
}

/** The machine's monotonic clock, in milliseconds. */
export const machineMs = (): number => Number(process.hrtime.bigint()) / 1e6;

/** Serves commands from the parent process, and exits when it disconnects. */
export function serveCommands(commands: Partial<ClusterCommands>): void {
  const table = commands as unknown as Readonly<Record<string, (...args: unknown[]) => Promise<unknown>>>;
  process.on(
    "message",
    (message: { readonly id: number; readonly name: string; readonly args: unknown[] }) => {
      const { id, name, args } = message;
      const answer = (what: object): void => void process.send?.({ id, ...what });
      table[name]!.call(commands, ...args).then(
        (result) => answer({ result }),
        (error: unknown) =>
          answer({ error: error instanceof Error ? (error.stack ?? error.message) : String(error) }),
      );
    },
  );
  process.on("disconnect", () => process.exit(0));
}
