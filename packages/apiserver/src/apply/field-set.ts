import { isJsonObject, type JsonObject } from "@meridian/kube";

/**
 * A path element in FieldsV1 notation: `f:NAME` for a field, `k:{...}` for a list item by its keys, `v:VALUE` for a set
 * member, or `i:N` for a list item by index.
 */
export type PathElement = string;

/**
 * A set of field paths, stored as a trie. A path's membership is independent of that of its children.
 *
 * For example, this set contains the list item with port 80 and that item's `name`:
 * ```text
 * {"f:spec": {"f:ports": {"k:{\"port\":80}": {".": {}, "f:name": {}}}}}
 * ```
 */
export class FieldSet {
  static readonly empty: FieldSet = new FieldSet(new Set(), new Map());
  readonly members: ReadonlySet<PathElement>;
  readonly children: ReadonlyMap<PathElement, FieldSet>;

  constructor(members: ReadonlySet<PathElement>, children: ReadonlyMap<PathElement, FieldSet>) {
    this.members = members;
    this.children = children;
  }

  get isEmpty(): boolean {
    return this.members.size === 0 && this.children.size === 0;
  }

  /** The number of paths. */
  get size(): number {
    return this.children.values().reduce((sum, child) => sum + child.size, this.members.size);
  }

  child(element: PathElement): FieldSet {
    return this.children.get(element) ?? FieldSet.empty;
  }

  union(other: FieldSet): FieldSet {
    return FieldSet.unionOf([this, other]);
  }

  /** Takes linear time, whereas repeated calls of `union` copy the growing result. */
  static unionOf(all: readonly FieldSet[]): FieldSet {
    const sets = all.filter((set) => !set.isEmpty);
    if (sets.length <= 1) return sets[0] ?? FieldSet.empty;
    const members = new Set<PathElement>();
    const children = new Map<PathElement, FieldSet[]>();
    for (const set of sets) {
      for (const element of set.members) members.add(element);
      for (const [element, child] of set.children)
        children.getOrInsertComputed(element, () => []).push(child);
    }
    return new FieldSet(
      members,
      nonEmpty(children, (_, below) => FieldSet.unionOf(below)),
    );
  }

  difference(other: FieldSet): FieldSet {
    if (other.isEmpty) return this;
    return filtered(
      this,
      (element) => !other.members.has(element),
      (element, child) => child.difference(other.child(element)),
    );
  }

  intersection(other: FieldSet): FieldSet {
    if (other.isEmpty) return other;
    return filtered(
      this,
      (element) => other.members.has(element),
      (element, child) => child.intersection(other.child(element)),
    );
  }

  /** Removes the paths in `other` together with their descendants. */
  differenceBelow(other: FieldSet): FieldSet {
    if (other.isEmpty) return this;
    return filtered(
      this,
      (element) => !other.members.has(element),
      (element, child) =>
        other.members.has(element) ? FieldSet.empty : child.differenceBelow(other.child(element)),
    );
  }

  /** Yields all paths in sorted order. */
  *paths(prefix: readonly PathElement[] = []): Generator<readonly PathElement[]> {
    for (const element of [...new Set([...this.members, ...this.children.keys()])].sort()) {
      const path = [...prefix, element];
      if (this.members.has(element)) yield path;
      yield* this.child(element).paths(path);
    }
  }
}

function filtered(
  set: FieldSet,
  keeps: (element: PathElement) => boolean,
  mapChild: (element: PathElement, child: FieldSet) => FieldSet,
): FieldSet {
  const members = new Set<PathElement>();
  for (const element of set.members) if (keeps(element)) members.add(element);
  return new FieldSet(members, nonEmpty(set.children, mapChild));
}

/** Maps children to sets, and drops the empty ones. */
function nonEmpty<Child>(
  children: ReadonlyMap<PathElement, Child>,
  toSet: (element: PathElement, child: Child) => FieldSet,
): ReadonlyMap<PathElement, FieldSet> {
  if (children.size === 0) return FieldSet.empty.children;
  const sets = new Map<PathElement, FieldSet>();
  for (const [element, child] of children) {
    const set = toSet(element, child);
    if (!set.isEmpty) sets.set(element, set);
  }
  return sets;
}

export class FieldSetBuilder {
  readonly #members = new Set<PathElement>();
  /** Created on demand, because most nodes are leaves. */
  #children: Map<PathElement, FieldSetBuilder> | undefined;

  readonly #onAdd: ((element: PathElement) => void) | undefined;

  /** `onAdd` is called for each new member at any depth. */
  constructor(onAdd?: (element: PathElement) => void) {
    this.#onAdd = onAdd;
  }

  add(element: PathElement): void {
    if (!this.#members.has(element)) this.#onAdd?.(element);
    this.#members.add(element);
  }

  below(element: PathElement): FieldSetBuilder {
    this.#children ??= new Map();
    return this.#children.getOrInsertComputed(element, () => new FieldSetBuilder(this.#onAdd));
  }

  /** The builder must not be used afterwards. */
  build(): FieldSet {
    return new FieldSet(
      this.#members,
      this.#children === undefined
        ? FieldSet.empty.children
        : nonEmpty(this.#children, (_, child) => child.build()),
    );
  }
}

/** Reads `fieldsV1`; `undefined` if it is malformed. */
export function parseFieldsV1(fields: unknown): FieldSet | undefined {
  if (!isJsonObject(fields)) return undefined;
  const elements = Object.keys(fields);
  if (elements.length === 0) return FieldSet.empty;
  const members = new Set<PathElement>();
  const children = new Map<PathElement, FieldSet>();
  for (const element of elements) {
    if (element === ".") continue;
    const below = fields[element];
    if (!/^(?:f:|v:|i:\d+$|k:\{)/.test(element) || !isJsonObject(below)) return undefined;
    const child = parseFieldsV1(below);
    if (child === undefined) return undefined;
    if (child.isEmpty || Object.hasOwn(below, ".")) members.add(element);
    if (!child.isEmpty) children.set(element, child);
  }
  return new FieldSet(members, children);
}

/** Shared, because an object can have hundreds of thousands. */
const leaf: JsonObject = Object.freeze({});

/** `isMember` adds the `.` that marks the set's own path as owned. */
export function composeFieldsV1({ children, members }: FieldSet, isMember = false): JsonObject {
  const fields: Record<string, JsonObject> = isMember ? { ".": {} } : {};
  const elements = [...members];
  for (const element of children.keys()) if (!members.has(element)) elements.push(element);
  for (const element of elements.sort()) {
    const child = children.get(element);
    fields[element] = child === undefined ? leaf : composeFieldsV1(child, members.has(element));
  }
  return fields;
}
