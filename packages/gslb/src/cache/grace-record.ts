import { apiVersionOf, formatTime, ingressType, type ConfigMap } from "@meridian/kube";
import * as v from "valibot";
import { deletionGraceSecondsMax, readDeletionGrace } from "../decide/deletion-grace.ts";
import { parseGslbPolicy } from "../decide/gslb-policy.ts";
import { canonicalName } from "../names/dns-name.ts";
import { AnnotationReader } from "../policy/annotation-reader.ts";
import { referenceTarget } from "../references/reference-target.ts";
import { withGrace } from "../resources/deleted-gslb.ts";
import { ownAnnotations } from "../resources/gslb-annotations.ts";
import type { Gslb, GslbSpec, GslbStrategy } from "../resources/gslb.ts";
import { gslbType } from "../resources/resource-types.ts";
import {
  objectOf,
  parseDocument,
  recordOf,
  strings,
  time,
  type Unreadable,
} from "../resources/stored-json.ts";

/** The label of the ConfigMaps in which the operator stores `GraceRecord`s. */
export const graceLabel = "meridian/deletion-grace";
const dataKey = "gslbs.json";

/** What is needed to plan a Gslb after it is deleted. It holds references, and neither addresses nor health. */
export interface GraceRecord {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly createdAt: string;
  readonly annotations: Readonly<Record<string, string>>;
  readonly spec: GslbSpec;
  /** Canonical. */
  readonly hosts: readonly string[];
  readonly graceSeconds: number;
  /** In wall-clock milliseconds. Absent while the Gslb exists. */
  readonly deletedAt?: number;
  /** Set by `meridian end-grace`. The record stays, so that every replica learns of it. */
  readonly isEnded?: boolean;
}

const optionalText = v.optional(v.string());
const specSchema = v.object({
  strategy: v.optional(v.object({ type: optionalText, primaryGeoTag: optionalText })),
  resourceRef: v.optional(v.object({ apiVersion: optionalText, kind: optionalText, name: optionalText })),
});

const document = {
  format: 1,
  bytesMax: 512 * 1024,
  schema: v.object({
    records: v.array(
      objectOf<GraceRecord>({
        namespace: v.string(),
        name: v.string(),
        uid: v.string(),
        createdAt: v.string(),
        annotations: recordOf(v.string()),
        spec: v.custom<GslbSpec>((spec) => v.is(specSchema, spec)),
        hosts: strings,
        graceSeconds: v.pipe(v.number(), v.minValue(0), v.maxValue(deletionGraceSecondsMax)),
        deletedAt: v.optional(time),
        isEnded: v.optional(v.boolean()),
      }),
    ),
  }),
};

/** Leaves room for the fields that a deletion and its end add. */
export const graceShardBytesMax: number = document.bytesMax * 0.75;

export function parseGraceRecords({ data }: Pick<ConfigMap, "data">): readonly GraceRecord[] | Unreadable {
  const parsed = parseDocument(data?.[dataKey], document);
  return typeof parsed === "string" ? parsed : parsed.records;
}

export function graceData(records: readonly GraceRecord[]): Readonly<Record<string, string>> {
  return { [dataKey]: JSON.stringify({ format: document.format, records }) };
}

/** `undefined` if the Gslb has no grace period, or no hosts yet. */
export function graceRecordOf(gslb: Gslb, defaultSeconds: number): GraceRecord | undefined {
  const { namespace = "", name = "", uid = "", creationTimestamp: createdAt = "" } = gslb.metadata;
  const graceSeconds = readDeletionGrace(new AnnotationReader(gslb.metadata.annotations)) ?? defaultSeconds;
  if (graceSeconds === 0) return undefined;
  const hosts = (gslb.status?.servers ?? []).map(({ host = "" }) => canonicalName(host));
  if (hosts.length === 0) return undefined;
  const { ingress: _embedded, ...spec } = gslb.spec ?? {};
  // An embedded Ingress is usually deleted with its Gslb. It then counts as missing, and is not created again.
  if (referenceTarget(gslb).by === "embedded")
    spec.resourceRef = { apiVersion: apiVersionOf(ingressType), kind: ingressType.kind, name };
  return {
    namespace,
    name,
    uid,
    createdAt,
    annotations: ownAnnotations(gslb) ?? {},
    spec,
    hosts,
    graceSeconds,
  };
}

/** Replaces an invalid strategy. Deleting a Gslb also deletes its DNSEndpoint, which stores the last valid one. */
export function withValidStrategy(record: GraceRecord, strategy: GslbStrategy | undefined): GraceRecord {
  if (strategy === undefined) return record;
  const isValid = parseGslbPolicy(deletedGslb({ ...record, hosts: [], deletedAt: 0 })).policy !== undefined;
  return isValid ? record : { ...record, spec: { ...record.spec, strategy } };
}

/** When the grace period ends, in wall-clock milliseconds. It has no end while the Gslb exists. */
export function graceEnd({ deletedAt = Infinity, graceSeconds }: GraceRecord): number {
  return deletedAt + graceSeconds * 1000;
}

/** The Gslb that stands in for a deleted one. */
export function deletedGslb(record: GraceRecord & { readonly deletedAt: number }): Gslb {
  const { namespace, name, uid, createdAt: creationTimestamp, annotations, spec, hosts } = record;
  const gslb = {
    apiVersion: apiVersionOf(gslbType),
    kind: gslbType.kind,
    metadata: {
      namespace,
      name,
      uid,
      creationTimestamp,
      deletionTimestamp: formatTime(record.deletedAt),
      annotations,
    },
    spec,
    status: { geoTag: "", healthyRecords: {}, serviceHealth: {}, servers: hosts.map((host) => ({ host })) },
  };
  return withGrace(gslb, { until: graceEnd(record), hosts: new Set(hosts) });
}
