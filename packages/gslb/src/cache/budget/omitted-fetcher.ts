import type { Informer, InformerRuntime } from "@meridian/controller";
import { FetchSchedule } from "./fetch-schedule.ts";
import type { OmittedKeys } from "./omitted-keys.ts";

export interface OmittedFetcherOptions {
  readonly informer: Pick<Informer, "type" | "fetchOmitted"> & {
    readonly lister: Pick<Informer["lister"], "has">;
  };
  readonly omitted: OmittedKeys;
  /** Whether an object exists and fits the budget now. */
  readonly hasRoom: (key: string) => boolean;
  /** Called after each list or fetch, even a failed one. */
  readonly onFetched: () => void;
}

/** Fetches the omitted objects of one informer again once they fit the budget. */
export class OmittedFetcher {
  readonly #runtime: Pick<InformerRuntime, "clock" | "log">;
  readonly #options: OmittedFetcherOptions;
  readonly #schedule = new FetchSchedule();
  /** Cancels the timer of the next fetch. It is set until that fetch, or a list, has ended. */
  #cancel: (() => void) | undefined;

  constructor(runtime: Pick<InformerRuntime, "clock" | "log">, options: OmittedFetcherOptions) {
    this.#runtime = runtime;
    this.#options = options;
  }

  /** Schedules a fetch if an omitted object fits now. */
  update(): void {
    if (this.#cancel !== undefined || this.#wantedKeys().length === 0) return;
    const { clock } = this.#runtime;
    this.#cancel = clock.after(this.#schedule.delayMs(clock.monotonicMs()), () => void this.#fetch());
  }

  /** Called after a list, which makes a scheduled fetch unnecessary. */
  onListed(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    // An object may have got room after the list had passed it.
    this.update();
    this.#options.onFetched();
  }

  /** Returns a check of whether the objects that wait for a fetch now have been cached. */
  completion(): () => boolean {
    const { informer, omitted, hasRoom } = this.#options;
    const isWaiting = (key: string): boolean => hasRoom(key) && !informer.lister.has(key);
    const waiting = this.#cancel === undefined ? [] : omitted.missing().filter(isWaiting);
    return () => !waiting.some(isWaiting);
  }

  #wantedKeys(): readonly string[] {
    const { omitted, hasRoom } = this.#options;
    return [...omitted.withState("omitted")].filter(hasRoom);
  }

  /** Never rejects. */
  async #fetch(): Promise<void> {
    const { clock, log } = this.#runtime;
    const { informer, omitted, hasRoom } = this.#options;
    const keys = this.#schedule.start(this.#wantedKeys(), clock.monotonicMs());
    try {
      if (!(await informer.fetchOmitted({ isWanted: hasRoom, keys }))) return;
    } catch (error) {
      this.#schedule.fail(clock.monotonicMs(), { wasList: keys === undefined });
      const fields = { kind: informer.type.kind, error };
      log.warn("failed to fetch the objects that fit the cache budget again; retrying later", fields);
    }
    for (const key of omitted.withState("returning")) if (!omitted.isMissing(key)) omitted.delete(key);
    this.onListed();
  }
}
