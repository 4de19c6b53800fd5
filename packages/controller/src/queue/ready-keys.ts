import { LinkedList, type Link } from "./linked-list.ts";

/** The keys of one priority. `turns` is the round-robin order of its namespaces. */
interface Level {
  readonly priority: number;
  readonly turns: LinkedList<Lane>;
  readonly lanes: Map<string, Lane>;
  size: number;
}

/** The keys of one namespace and priority. Never empty. */
interface Lane {
  readonly namespace: string;
  readonly level: Level;
  readonly keys: LinkedList<string>;
  turn: Link<Lane> | undefined;
}

interface Place {
  readonly lane: Lane;
  readonly link: Link<string>;
}

/**
 * The set of ready keys, ordered by priority, then round-robin across namespaces, then FIFO. So 10,000 keys in one
 * namespace delay a key in another by only one position.
 *
 * Operations take constant time in the number of keys and namespaces, and linear time in the number of priorities.
 */
export class ReadyKeys {
  readonly #places = new Map<string, Place>();
  /** Non-empty levels, highest priority first. */
  readonly #levels: Level[] = [];

  get size(): number {
    return this.#places.size;
  }

  /** The number of keys per priority. */
  depths(): ReadonlyMap<number, number> {
    return new Map(this.#levels.map(({ priority, size }) => [priority, size]));
  }

  has(key: string): boolean {
    return this.#places.has(key);
  }

  /** Appends a key to its namespace. A key that is queued with another priority moves to the end of the new one. */
  put(key: string, priority: number): void {
    const present = this.#places.get(key);
    if (present !== undefined) {
      if (present.lane.level.priority === priority) return;
      this.#remove(present);
    }
    const lane = this.#lane(namespaceOf(key), priority);
    this.#places.set(key, { lane, link: lane.keys.push(key) });
    lane.level.size++;
  }

  take(): { readonly key: string; readonly priority: number } | undefined {
    const lane = this.#levels[0]?.turns.first;
    const key = lane?.keys.first;
    if (lane === undefined || key === undefined) return undefined;
    this.#remove(this.#places.get(key) as Place);
    this.#places.delete(key);
    const { level, turn } = lane;
    if (turn !== undefined) {
      level.turns.remove(turn);
      lane.turn = level.turns.push(lane);
    }
    return { key, priority: level.priority };
  }

  clear(): void {
    this.#places.clear();
    this.#levels.length = 0;
  }

  #lane(namespace: string, priority: number): Lane {
    const level = this.#level(priority);
    const present = level.lanes.get(namespace);
    if (present !== undefined) return present;
    const lane: Lane = { namespace, level, keys: new LinkedList(), turn: undefined };
    lane.turn = level.turns.push(lane);
    level.lanes.set(namespace, lane);
    return lane;
  }

  #level(priority: number): Level {
    const at = this.#levels.findIndex((level) => level.priority <= priority);
    const present = this.#levels[at];
    if (present?.priority === priority) return present;
    const level: Level = { priority, turns: new LinkedList(), lanes: new Map(), size: 0 };
    this.#levels.splice(at === -1 ? this.#levels.length : at, 0, level);
    return level;
  }

  /** Removes a key from its lane, and removes the lane and level if they become empty. */
  #remove({ lane, link }: Place): void {
    const { level } = lane;
    lane.keys.remove(link);
    level.size--;
    if (!lane.keys.isEmpty) return;
    if (lane.turn !== undefined) level.turns.remove(lane.turn);
    lane.turn = undefined;
    level.lanes.delete(lane.namespace);
    if (level.size === 0) this.#levels.splice(this.#levels.indexOf(level), 1);
  }
}

/** Keys without a slash all share the empty namespace. */
function namespaceOf(key: string): string {
  const slash = key.indexOf("/");
  return slash === -1 ? "" : key.slice(0, slash);
}
