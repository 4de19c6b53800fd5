/** The dimensions that requests are counted by. */
export interface RequestKind {
  readonly user: string;
  readonly verb: string;
  readonly group: string;
  readonly resource: string;
}

export interface RequestCount extends RequestKind {
  readonly count: number;
  /** The number of open watches. Always 0 for other verbs. */
  readonly open: number;
}

/** Limits the number of counters, because impersonation allows any number of user names. */
const kindsMax = 1_000;

/** Counts authorized resource requests by user, verb and resource since the server started. */
export class RequestCounts {
  readonly #counts = new Map<string, { kind: RequestKind; count: number; open: number }>();

  count(kind: RequestKind): void {
    this.#entry(kind).count++;
  }

  /** Counts a watch as open until the returned function is called. */
  opened(kind: RequestKind): () => void {
    const entry = this.#entry(kind);
    entry.open++;
    return () => {
      entry.open--;
    };
  }

  all(): readonly RequestCount[] {
    return Array.from(this.#counts.values(), ({ kind, count, open }) => ({ ...kind, count, open }));
  }

  #entry(kind: RequestKind): { count: number; open: number } {
    const { user, verb, group, resource } = kind;
    const key = [user, verb, group, resource].join("\n");
    let entry = this.#counts.get(key);
    if (entry !== undefined) return entry;
    // Beyond the limit, further users share one counter with an empty user name.
    if (this.#counts.size >= kindsMax && user !== "") return this.#entry({ ...kind, user: "" });
    entry = { kind: { user, verb, group, resource }, count: 0, open: 0 };
    this.#counts.set(key, entry);
    return entry;
  }
}
