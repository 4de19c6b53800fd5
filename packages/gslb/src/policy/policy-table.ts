import { isSameTag } from "../names/geo-tag.ts";
import { addressFilter } from "./address-filter.ts";
import type { AnnotationReader } from "./annotation-reader.ts";
import { failbackDelay } from "./failback-delay.ts";
import { failoverOrder } from "./failover-order.ts";
import { internalAnswers } from "./internal-answers.ts";
import { onlyClusters } from "./only-clusters.ts";
import type { InheritedSettings, PolicySetting, SettingText, SpecSettings } from "./policy-setting.ts";
import { slowStart } from "./slow-start.ts";
import { weights } from "./weights.ts";
import { whenAllDown } from "./when-all-down.ts";

/** The order is that of the strings in a host's TXT record, so add new rows at the end. */
const rows: readonly [
  typeof weights,
  typeof failoverOrder,
  typeof failbackDelay,
  typeof whenAllDown,
  typeof onlyClusters,
  typeof addressFilter,
  typeof internalAnswers,
  typeof slowStart,
] = [
  weights,
  failoverOrder,
  failbackDelay,
  whenAllDown,
  onlyClusters,
  addressFilter,
  internalAnswers,
  slowStart,
];

type FieldsOf<Rows> = Rows extends readonly [PolicySetting<infer Fields>, ...infer Rest]
  ? Fields & FieldsOf<Rest>
  : unknown;

export type TableFields = FieldsOf<typeof rows>;

/** All that clusters must share about a host, as one flat object. */
export type PolicySettings = SpecSettings & TableFields;

/** Annotation parsing, the peer encoding, the stored form, comparison, display and the reference page are derived from this. */
export const policyTable: readonly (typeof rows)[number][] = rows;

/** Merges one object from each row. */
export function fromRows<T extends object>(partOf: (row: (typeof rows)[number]) => Partial<T>): T {
  return Object.assign({}, ...rows.map(partOf)) as T;
}

/** Each row's annotations, with their descriptions. */
export function policyAnnotations(): Readonly<Record<string, string>> {
  return fromRows<Record<string, string>>((row) => row.annotations);
}

/** `geoTags` are the known clusters, which an annotation may name in any case. */
export function readSettings(
  reader: AnnotationReader,
  spec: SpecSettings,
  { geoTags = [], ...inherited }: InheritedSettings & { readonly geoTags?: readonly string[] },
): PolicySettings {
  const spelled = (tag: string): string => geoTags.find((known) => isSameTag(known, tag)) ?? tag;
  return { ...spec, ...fromRows<TableFields>((row) => row.read(reader, { spec, spelled, inherited })) };
}

/** Every value under the name that users write. */
export function comparedSettings(settings: PolicySettings): Readonly<Record<string, string | undefined>> {
  return {
    strategy: settings.type,
    primaryGeoTag: settings.primaryGeoTag,
    dnsTtlSeconds: String(settings.dnsTtlSeconds),
    splitBrainThresholdSeconds: String(settings.splitBrainThresholdSeconds),
    ...fromRows((row) => row.compared(settings)),
  };
}

/** Adds the values that may differ between clusters, to compare two policies of one cluster. */
export function ownSettings(settings: PolicySettings): ReturnType<typeof comparedSettings> {
  return { ...comparedSettings(settings), ...fromRows((row) => row.unshared?.(settings) ?? {}) };
}

/** A field or annotation that has changed. A value is empty if it is not set. */
export interface SettingChange {
  readonly setting: string;
  readonly from: string;
  readonly to: string;
}

/** Compares two results of `ownSettings`. */
export function changedSettings(
  before: ReturnType<typeof comparedSettings>,
  after: ReturnType<typeof comparedSettings>,
): readonly SettingChange[] {
  return Object.keys({ ...before, ...after })
    .map((setting) => ({ setting, from: before[setting] ?? "", to: after[setting] ?? "" }))
    .filter(({ from, to }) => from !== to);
}

export function settingChangeText({ setting, from, to }: SettingChange): string {
  return `${setting}: ${from || "unset"} → ${to || "unset"}`;
}

export function describeSettings(settings: PolicySettings): readonly SettingText[] {
  const { type, primaryGeoTag, dnsTtlSeconds, splitBrainThresholdSeconds: threshold } = settings;
  const hasPrimary = primaryGeoTag !== undefined && settings.failoverOrder === undefined;
  return [
    { text: type },
    ...(hasPrimary ? [{ text: `primary ${primaryGeoTag}` }] : []),
    ...rows.flatMap((row) => row.describe(settings) ?? []),
    { text: `TTL ${dnsTtlSeconds} s` },
    ...(threshold > 0 ? [{ text: `split-brain threshold ${threshold} s` }] : []),
  ];
}
