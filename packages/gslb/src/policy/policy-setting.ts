import type { FieldSchemas } from "../resources/stored-json.ts";
import type { AnnotationReader } from "./annotation-reader.ts";

/** The settings in k8gb's `spec.strategy`, with defaults applied. */
export interface SpecSettings {
  readonly type: string;
  readonly primaryGeoTag?: string;
  readonly weight?: Readonly<Record<string, number>>;
  readonly dnsTtlSeconds: number;
  readonly splitBrainThresholdSeconds: number;
}

/** One per-host setting that all clusters must share. Its `Fields` are absent while it is off. */
export interface PolicySetting<Fields> {
  /** Each annotation, with its description for the reference page. */
  readonly annotations: Readonly<Record<string, string>>;
  /** Checks the fields in a stored decision. */
  readonly schemas: FieldSchemas<Fields>;
  /** Parses the annotations, which may override the spec. */
  read(reader: AnnotationReader, context: ReadContext): Fields & Partial<SpecSettings>;
  /** The `key=value` strings of the host's TXT record, which peers read. */
  encode(fields: Fields): readonly string[];
  /** The inverse of `encode`. Malformed values are ignored. */
  decode(valuesOf: (key: string) => readonly string[]): Fields;
  /** The values as users write them, by name. Two policies differ if these do. */
  compared(fields: Fields): Readonly<Record<string, string | undefined>>;
  /** Like `compared`, for values that may differ between clusters. */
  unshared?(fields: Fields): Readonly<Record<string, string | undefined>>;
  /** The text for `meridian explain`. It is shown beside the strategy, unless it has a label. */
  describe(fields: Fields): SettingText | undefined;
}

export interface ReadContext {
  readonly spec: SpecSettings;
  /** Returns a known cluster's geo tag in its own case. */
  readonly spelled: (geoTag: string) => string;
  readonly inherited: InheritedSettings;
}

/** The values that apply in place of a missing or invalid annotation. */
export interface InheritedSettings {
  readonly defaultAddressFilter?: readonly string[] | undefined;
  readonly lastAddressFilter?: readonly string[] | undefined;
  readonly lastOnlyClusters?: readonly string[] | undefined;
}

export interface SettingText {
  readonly label?: string;
  readonly text: string;
}
