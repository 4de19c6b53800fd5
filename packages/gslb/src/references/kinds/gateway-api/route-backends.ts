import { labelSelectorFromSpec, objectKey } from "@meridian/kube";
import type { ReferenceProblem } from "../../../decide/gslb-snapshot.ts";
import {
  gatewayGroup,
  referenceGrantObjects,
  type BackendReference,
  type Route,
  type RouteRule,
} from "../../../resources/gateway-api.ts";
import { failure, isAcmeChallenge, redirect, type Backend } from "../../backend.ts";
import { unavailableKind, type Found } from "../../find-object.ts";
import type { RecordedReads } from "../../reference-source.ts";
import { itemCost } from "../../resolution-cost.ts";

export interface RouteBackends {
  readonly backends: readonly Backend[];
  readonly problems: readonly ReferenceProblem[];
}

/** A backend reference with its defaults filled in. */
type Target = BackendReference & Required<Pick<BackendReference, "group" | "kind" | "namespace">>;

/**
 * The backends of a route. One in another namespace needs a ReferenceGrant there. If grants cannot be read, or the
 * cluster has no such kind, every backend counts, as in k8gb.
 */
export function routeBackends(route: Route, reads: RecordedReads): Found<RouteBackends> {
  const { namespace = "" } = route.metadata;
  const rules = applicationRules(route);
  const targets: readonly Target[] = rules
    .flatMap(({ backendRefs = [] }) => backendRefs)
    .filter(({ name, weight }) => weight !== 0 && name !== "")
    .map((reference) => ({ group: "", kind: "Service", namespace, ...reference }));
  const crossNamespace = targets.filter((target) => target.namespace !== namespace);
  const unavailable = crossNamespace.length === 0 ? undefined : unavailableKind(reads, referenceGrantObjects);
  if (unavailable?.is === "pending") return unavailable;

  reads.cost.spend(itemCost * targets.length, "backends");
  const isGranted = grantChecker(route, reads);
  const refused = unavailable === undefined ? crossNamespace.filter((target) => !isGranted(target)) : [];
  const problems: ReferenceProblem[] = [...new Set(refused.map(objectKey))].map((key) => ({
    reason: "RefNotPermitted",
    message: `no ReferenceGrant in the namespace of ${key} allows ${route.kind} ${objectKey(route.metadata)} to reference it; create one, or remove the backend`,
  }));
  if (unavailable?.why.reason === "KindUnreadable")
    problems.push({
      reason: "KindUnreadable",
      message: `${unavailable.why.message}; assuming that backends in other namespaces are permitted`,
    });
  const backends = [
    ...targets.map((target) => backendOf(target, route, { isRefused: refused.includes(target) })),
    ...rules.flatMap(proxyResponses),
  ];
  return { is: "found", object: { backends, problems } };
}

/** Drops ACME challenge rules, and HTTP and gRPC rules that only repeat earlier matches, since the first match wins. */
export function applicationRules({ kind, spec }: Route): readonly RouteRule[] {
  const rules = spec?.rules ?? [];
  if (kind !== "HTTPRoute" && kind !== "GRPCRoute") return rules;
  const seen = new Set<string>();
  return rules.filter(({ matches = [] }) => {
    const texts = matches
      .filter(({ path }) => !isAcmeChallenge(path?.value))
      .map((match) => JSON.stringify(match));
    const isReachable = matches.length === 0 || texts.some((text) => !seen.has(text));
    for (const text of texts) seen.add(text);
    return isReachable;
  });
}

function backendOf(target: Target, route: Route, { isRefused }: { readonly isRefused: boolean }): Backend {
  const { group, kind, namespace, name, port } = target;
  if (isRefused) return { is: "service", namespace, name, isRefused };
  const protocol = route.kind === "UDPRoute" ? "UDP" : "TCP";
  if (group === "" && kind === "Service") return { is: "service", namespace, name, port, protocol };
  const description = `${kind} ${namespace}/${name}`;
  // A ServiceImport has the name of the Service that this cluster exports, if it exports one.
  return kind === "ServiceImport"
    ? { is: "service", namespace, name, otherwise: description }
    : { is: "unverifiable", description };
}

/** How the proxy answers a rule that forwards nothing. Without a filter that answers, it returns an error. */
function proxyResponses({ backendRefs = [], filters = [] }: RouteRule): readonly Backend[] {
  if (backendRefs.some(({ weight }) => weight !== 0)) return [];
  if (filters.some(({ type }) => type === "RequestRedirect")) return redirect;
  const extension = filters.find(({ extensionRef }) => extensionRef !== undefined)?.extensionRef;
  if (extension === undefined || backendRefs.length > 0) return failure;
  return [
    { is: "unverifiable", description: `filter ${extension.kind} ${extension.name}`, isResponse: true },
  ];
}

const everyGrant = labelSelectorFromSpec({});

export type IsGranted = (target: Target) => boolean;

/** Reads the ReferenceGrants of each namespace once. */
export function grantChecker(route: Route, reads: RecordedReads): IsGranted {
  const grantedIn = (targetNamespace: string): ReadonlySet<string> =>
    new Set(
      reads
        .select(referenceGrantObjects, everyGrant, targetNamespace)
        .filter(({ spec }) =>
          (spec?.from ?? []).some(
            ({ group, kind, namespace }) =>
              group === gatewayGroup && kind === route.kind && namespace === route.metadata.namespace,
          ),
        )
        .flatMap(({ spec }) => spec?.to ?? [])
        .map(({ group, kind, name = "" }) => `${group} ${kind} ${name}`),
    );
  const byNamespace = new Map<string, ReadonlySet<string>>();
  return ({ group, kind, namespace, name }) => {
    const granted = byNamespace.getOrInsertComputed(namespace, () => grantedIn(namespace));
    return granted.has(`${group} ${kind} ${name}`) || granted.has(`${group} ${kind} `);
  };
}
