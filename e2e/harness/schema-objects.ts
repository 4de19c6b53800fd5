import type { KubeObject } from "@meridian/kube";
import { builtInKinds } from "@meridian/kube/built-in";
import type { FieldDescription, MessageDescription, ScalarType } from "@meridian/kube/built-in";

/** Which fields of a generated object are set. */
export type Fullness = "all fields" | "no fields" | "some fields";

/**
 * Generates objects of the built-in kinds that match the schema but are otherwise meaningless. Deterministic per seed.
 */
export class SchemaObjects {
  #seed: number;
  #fullness: Fullness = "all fields";

  constructor(seed: number) {
    this.#seed = seed;
  }

  /** Generates one object. `metadata` overrides the generated metadata fields. */
  make(
    { apiVersion, kind }: { readonly apiVersion: string; readonly kind: string },
    metadata: KubeObject["metadata"],
    fullness: Fullness,
  ): KubeObject {
    this.#fullness = fullness;
    const message = builtInKinds.ofKind(apiVersion, kind);
    if (message === undefined) throw new Error(`${apiVersion} ${kind} is not built in`);
    const object = this.#message(message) as unknown as KubeObject;
    return { ...object, apiVersion, kind, metadata: { ...object.metadata, ...metadata } };
  }

  #message(message: MessageDescription): Record<string, unknown> {
    const value: Record<string, unknown> = {};
    for (const field of message.properties.values()) {
      if (this.#has(field)) value[field.name] = this.#value(field);
    }
    return value;
  }

  #has({ presence, shape }: FieldDescription): boolean {
    if (this.#fullness === "some fields") return this.#below(3) > 0;
    // Omit empty lists: kube-apiserver stores objects as protobuf, so they would read back as absent.
    return this.#fullness === "all fields" || (presence === "=" && shape === "one");
  }

  #value({ shape, type }: FieldDescription): unknown {
    const count = 1 + this.#below(2);
    if (shape === "list") return Array.from({ length: count }, () => this.#one(type));
    if (shape === "one") return this.#one(type);
    return Object.fromEntries(Array.from({ length: count }, () => [this.#of(mapKeys), this.#one(type)]));
  }

  #one(type: FieldDescription["type"]): unknown {
    if (typeof type !== "string") return this.#message(type);
    const values = scalars[type];
    // With "no fields", the remaining required fields get their zero value.
    return this.#fullness === "no fields" ? values[0] : this.#of(values);
  }

  #of<T>(values: readonly T[]): T {
    return values[this.#below(values.length)] as T;
  }

  /** The linear congruential generator from Numerical Recipes, which gives the same sequence on every platform. */
  #below(limit: number): number {
    this.#seed = (Math.imul(this.#seed, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((this.#seed / 2 ** 32) * limit);
  }
}

const mapKeys = ["a", "key.example.com/b", "__proto__", "größer"];

/** Sample values of each scalar type, with the zero value first. */
const scalars: Readonly<Record<ScalarType, readonly unknown[]>> = {
  string: ["", "text", "größer 🗼 東京", '"quoted"\n<&>\u2028'],
  int32: [0, 1, -1, 8080, 2_147_483_647],
  int64: [0, 1, -1, 8080, 2_147_483_647],
  double: [0, 1.5, -1],
  bool: [false, true],
  bytes: ["", "AP8=", "dGV4dA=="],
  Time: [null, "2026-01-01T00:00:00Z", "1969-12-31T23:59:59Z"],
  MicroTime: [null, "2026-01-01T00:00:00.000000Z", "2026-12-31T23:59:59.000120Z"],
  Quantity: ["0", "100m", "1Gi", "1500M", "0.1", "1e3"],
  IntOrString: [0, 8080, "http", "25%"],
  Json: [{}, { "f:a": { ".": {}, 'k:{"name":"b"}': {} } }, { kind: "Any", list: [1, null, "größer"] }],
  // Protobuf cannot tell an empty list from null.
  Strings: [["one"], ["one", ""]],
};
