/** The write times of each object, as Unix time in microseconds. */
export type Writes = ReadonlyMap<number, readonly number[]>;

export interface UpdateDelays {
  readonly delaysMs: readonly number[];
  /** The number of updates without a matching write. */
  readonly unknown: number;
}

/** Computes the delay from each write to its arrival, by matching an object's nth arrival with its nth write. */
export function updateDelays(
  arrivals: readonly (readonly [index: number, at: number])[],
  writes: Writes,
): UpdateDelays {
  const seen = new Map<number, number>();
  const delaysMs: number[] = [];
  let unknown = 0;
  for (const [index, at] of arrivals) {
    const nth = seen.get(index) ?? 0;
    seen.set(index, nth + 1);
    const sentAt = writes.get(index)?.[nth];
    if (sentAt === undefined) unknown++;
    else delaysMs.push((at - sentAt) / 1000);
  }
  return { delaysMs, unknown };
}
