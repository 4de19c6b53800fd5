/** Settings for one start of a server. Each start gets a fresh folder, so no state carries over. */
export interface ServerSettings {
  readonly folder: string;
  readonly port: number;
  readonly zoneFile: string;
  readonly workers: number;
  /** Enables DNS cookies, if the server has a setting for them. */
  readonly cookies: boolean;
  /** Accepts updates signed with the benchmark's TSIG key. Otherwise the zone is static. */
  readonly updates: boolean;
}

export interface ServerCommand {
  readonly command: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
}

/** Configures and starts one server, with rate limiting off, minimal responses on and the given number of workers. */
export interface ServerDriver {
  readonly name: string;
  /** Returns why it cannot run here, or `undefined` if it can. */
  readonly skipReason: () => Promise<string | undefined>;
  readonly version: () => Promise<string>;
  /** Writes its configuration into the folder. */
  readonly prepare: (settings: ServerSettings) => Promise<ServerCommand>;
  /** Optional features that some sections need. */
  readonly can: { readonly twoWorkers: boolean; readonly updates: () => Promise<boolean> };
}
