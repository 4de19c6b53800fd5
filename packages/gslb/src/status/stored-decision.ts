import * as v from "valibot";
import type { DecisionRecord, LocalRecord } from "../decide/decision-record.ts";
import type { CheckedAddress, HostCheck } from "../decide/health/health-check-plan.ts";
import { healthCheckSchema, restrictedOptions } from "../decide/health/health-check-settings.ts";
import {
  checkFailures,
  type CheckFailure,
  type Observation,
  type OutsideVerdict,
} from "../decide/health/health-check-state.ts";
import {
  peerHasGslb,
  recordCountText,
  unknownView,
  usableTargets,
  type PeerState,
  type PeerView,
} from "../decide/peer-view.ts";
import { deferralRules, type Deferral, type Fallback } from "../decide/decision.ts";
import { addressFamilies, targetsSchema } from "../names/address-family.ts";
import { policySchema, publishedPart } from "../policy/published-policy.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { finite, objectOf, recordOf, strings, time, type Schema } from "../resources/stored-json.ts";

/** A `DecisionRecord` as it is stored: without what the whole annotation shares, and without anything volatile. */
export interface StoredDecision extends Omit<DecisionRecord, "host" | "geoTag" | "at" | "views"> {
  readonly peers: readonly StoredPeer[];
}

/** A family is absent if the peer reports no targets of it. */
interface StoredPeer {
  readonly geoTag: string;
  /** Whether the peer has a Gslb for the host. Absent unless it currently reports that. */
  readonly hasGslb?: boolean;
  readonly A?: StoredView;
  readonly AAAA?: StoredView;
}

interface StoredView {
  readonly state: PeerState;
  /** Only usable targets, because a restart forgets the others. */
  readonly targets?: readonly string[];
  /** Why the query failed. */
  readonly error?: string;
}

export function storedDecision(record: DecisionRecord): StoredDecision {
  const { zone, policy, local, views, deferrals, fallback, held } = record;
  const geoTags = [...new Set(views.map(({ geoTag }) => geoTag))].sort();
  return {
    zone,
    ...omitUndefined({
      policy: policy && publishedPart(policy),
      local: local && storedLocal(local),
      fallback,
    }),
    peers: geoTags.map((geoTag) => storedPeer(geoTag, views)),
    deferrals,
    held,
  };
}

/** The inverse of `storedDecision`. */
export function restoredDecision(
  { zone, policy, local, peers, deferrals, fallback, held }: StoredDecision,
  { geoTag, at }: Pick<DecisionRecord, "geoTag" | "at">,
): Omit<DecisionRecord, "host"> {
  const views = peers.flatMap(restoredViews);
  // A spread is faster at the end of a literal, and readers restore thousands of these.
  return {
    geoTag,
    at,
    zone,
    views,
    deferrals,
    held,
    ...omitUndefined({ policy, local: local && restoredLocal(local), fallback }),
  };
}

function storedPeer(geoTag: string, views: readonly PeerView[]): StoredPeer {
  const own = views.filter((view) => view.geoTag === geoTag);
  const hasGslb = peerHasGslb(own.find(({ state }) => state === "fresh" || state === "empty") ?? {});
  const [A, AAAA] = addressFamilies.map((family) => storedView(own.find((view) => view.family === family)));
  return { geoTag, ...omitUndefined({ hasGslb, A, AAAA }) };
}

function storedView(view: PeerView | undefined): StoredView | undefined {
  if (view === undefined || view.state === "empty") return undefined;
  const { state, verdict } = view;
  const targets = usableTargets(view);
  const hasFailed = state === "unreachable" || state === "expired";
  return { state, ...(targets.length > 0 && { targets }), ...(hasFailed && { error: verdict }) };
}

function restoredViews({ geoTag, hasGslb, ...families }: StoredPeer): readonly PeerView[] {
  return addressFamilies.map((family) => {
    const { state, targets = [], error }: StoredView = families[family] ?? { state: "empty" };
    if (state === "unknown") return unknownView(geoTag, family);
    const verdict =
      error ?? (hasGslb === false ? "no Gslb for this host" : recordCountText(targets.length, family));
    return { geoTag, family, state, targets, verdict, ...omitUndefined({ hasGslb, carried: hasGslb }) };
  });
}

/** Drops the query string of a health check, which may hold a token. */
function storedLocal(local: LocalRecord): LocalRecord {
  const { check, cause } = local;
  if (check === undefined) return local;
  const addresses = check.addresses.map(storedAddress);
  const { http } = check.settings;
  if (http?.path.includes("?") !== true) return { ...local, check: { ...check, addresses } };
  const path = http.path.slice(0, http.path.indexOf("?"));
  return {
    ...local,
    ...omitUndefined({ cause: cause?.split(http.path).join(path) }),
    check: { ...check, addresses, settings: { ...check.settings, http: { ...http, path } } },
  };
}

/** 0.2.0 rejects a decision with any other `cause`, so the others are stored in another field. */
const releasedCauses: readonly CheckFailure[] = [
  "no response",
  "certificate not accepted",
  "unexpected status code",
];

interface StoredAddress extends CheckedAddress {
  readonly otherCause?: CheckFailure;
}

function storedAddress(checked: CheckedAddress): StoredAddress {
  const { cause, ...rest } = checked;
  return cause === undefined || releasedCauses.includes(cause) ? checked : { ...rest, otherCause: cause };
}

function restoredLocal(local: LocalRecord): LocalRecord {
  if (local.check === undefined) return local;
  const addresses = local.check.addresses.map(({ otherCause, ...checked }: StoredAddress) =>
    otherCause === undefined ? checked : { ...checked, cause: otherCause },
  );
  return { ...local, check: { ...local.check, addresses } };
}

const causeSchema = v.optional(v.picklist(checkFailures));

const checkSchema = objectOf<HostCheck>({
  settings: healthCheckSchema,
  addresses: v.array(
    objectOf<StoredAddress>({
      address: v.string(),
      state: v.picklist(["unknown", "passing", "failing", "disabled", "notAllowed"]),
      cause: causeSchema,
      otherCause: causeSchema,
      forbidden: v.optional(v.array(v.picklist(restrictedOptions))),
      staysInCluster: v.optional(v.boolean()),
      awaitsCertificate: v.optional(v.boolean()),
      outside: v.optional(
        objectOf<OutsideVerdict>({
          observations: v.optional(
            v.array(
              objectOf<Observation>({
                observer: v.string(),
                state: v.picklist(["unknown", "passing", "failing", "notAllowed"]),
                cause: causeSchema,
              }),
            ),
          ),
          isFailing: v.boolean(),
          isWithdrawn: v.boolean(),
        }),
      ),
    }),
  ),
  hadCertificate: v.optional(v.boolean()),
  certificateRequest: v.optional(v.picklist(["solving", "requested"])),
});

const localSchema = objectOf<LocalRecord>({
  health: v.picklist(["Healthy", "Unhealthy", "NotFound"]),
  healthPolicy: v.picklist(["Any", "All"]),
  cause: v.optional(v.string()),
  services: v.array(
    objectOf<LocalRecord["services"][number]>({
      namespace: v.string(),
      name: v.string(),
      state: v.picklist(["healthy", "unhealthy", "notFound"]),
    }),
  ),
  check: v.optional(checkSchema),
  targets: targetsSchema,
  source: v.string(),
  published: v.boolean(),
  refusal: v.optional(v.string()),
});

const viewSchema = v.optional(
  objectOf<StoredView>({
    state: v.picklist(["unknown", "fresh", "empty", "unreachable", "expired"]),
    targets: v.optional(strings),
    error: v.optional(v.string()),
  }),
);

export const decisionSchema: Schema<StoredDecision> = objectOf<StoredDecision>({
  zone: v.string(),
  policy: v.optional(policySchema),
  local: v.optional(localSchema),
  peers: v.array(
    objectOf<StoredPeer>({
      geoTag: v.string(),
      hasGslb: v.optional(v.boolean()),
      A: viewSchema,
      AAAA: viewSchema,
    }),
  ),
  deferrals: v.array(
    objectOf<Deferral>({
      geoTag: v.string(),
      rule: v.picklist(deferralRules),
      text: v.string(),
      until: v.optional(time),
      share: v.optional(finite),
    }),
  ),
  fallback: v.optional(
    objectOf<Fallback>({
      mode: v.picklist(["last-healthy", "all", "fallback"]),
      targets: targetsSchema,
      clusters: v.optional(recordOf(targetsSchema)),
      name: v.optional(v.string()),
    }),
  ),
  held: v.boolean(),
});
