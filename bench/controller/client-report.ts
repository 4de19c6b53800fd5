/**
 * The reports that a measured client writes to stdout, one JSON line each. Each client is a process that reads
 * commands from stdin:
 *
 * | command     | what it does                                                              | answer                          |
 * | ----------- | ------------------------------------------------------------------------- | ------------------------------- |
 * |             | loads its modules and waits                                               | `ready`                         |
 * | `start`     | lists and watches the ConfigMaps of the namespace `bench`                 | `synced`                        |
 * | `collect`   | collects garbage and releases free memory                                 | `collected`                     |
 * | `expect N`  | starts counting the updates that handlers receive                         | `expecting`, after N `seen`     |
 * | `record`    | starts recording the object and time of each update                       | `recording`                     |
 * | `recorded`  | stops recording                                                           | `recorded`                      |
 *
 * CPU is user and system time of the whole process. The client exits when stdin closes.
 */
export interface ClientReports {
  readonly ready: { readonly rssBytes: number; readonly cpuMs: number };
  /** Measured from `start` until the handler has seen every object. */
  readonly synced: {
    readonly ms: number;
    readonly cpuMs: number;
    readonly rssBytes: number;
    readonly objects: number;
  };
  readonly collected: { readonly rssBytes: number; readonly heapBytes: number; readonly objects: number };
  readonly expecting: object;
  /** `ms` spans the first update to the last. CPU is counted from `expect`, so it includes reconnecting. */
  readonly seen: { readonly events: number; readonly ms: number; readonly cpuMs: number };
  readonly recording: object;
  /** Each arrival is an object's index and a Unix time in microseconds. */
  readonly recorded: { readonly cpuMs: number; readonly arrivals: readonly (readonly [number, number])[] };
  /** Sent by controllers instead of informers, when all keys have been reconciled. */
  readonly reconciled: { readonly keys: number; readonly ms: number; readonly cpuMs: number };
}
