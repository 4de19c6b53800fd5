import { objectKey } from "@meridian/kube";
import type {
  BackendReference,
  ParentReference,
  Route,
  RouteFilter,
  RouteRule,
} from "../../../resources/gateway-api.ts";
import { joinMessages } from "../../../text/short-text.ts";
import type { RecordedReads } from "../../reference-source.ts";
import { conditionText } from "./gateway-status.ts";
import { applicationRules, grantChecker, type IsGranted } from "./route-backends.ts";
import { faultConditions, parentName } from "./route-parents.ts";

/** A controller's report that it cannot serve a part of a route. */
export interface RouteFault {
  readonly message: string;
  /** Whether that part is known to include the route's main rule, or all of its rules. */
  readonly isFatal: boolean;
}

export function routeFault(
  parent: ParentReference,
  route: Route,
  reads: RecordedReads,
): RouteFault | undefined {
  const conditions = faultConditions(parent, route);
  if (conditions.length === 0) return undefined;
  const isFatal = conditions.some(({ type }) => type === "ResolvedRefs") && breaksMainRule(route, reads);
  const subject = `${isFatal ? "" : "a part of "}${route.kind} ${objectKey(route.metadata)}`;
  const message = `${parentName(parent, route)} cannot serve ${subject}: ${joinMessages(conditions.map(conditionText))}`;
  return { message, isFatal };
}

/**
 * `ResolvedRefs=False` does not say which reference failed. A rule is broken for certain only if it depends on every
 * reference that may have failed.
 */
function breaksMainRule(route: Route, reads: RecordedReads): boolean {
  const all = route.spec?.rules ?? [];
  const backends = all.flatMap(({ backendRefs = [] }) => backendRefs);
  const mirrors = all.flatMap(filtersOf).flatMap(({ requestMirror }) => requestMirror?.backendRef ?? []);
  const isGranted = grantChecker(route, reads);
  // That explains the condition, and the backends' health already accounts for it.
  if ([...backends, ...mirrors].some((backend) => isUnusable(backend, route, { reads, isGranted })))
    return false;

  const filters = all.flatMap(filtersOf).flatMap(extensionOf);
  const foreign = backends.filter((backend) => !isService(backend));
  const suspects =
    filters.length + foreign.length > 0 ? [...filters, ...foreign.map(idOf)] : backends.map(idOf);
  const isBroken = (rule: RouteRule): boolean => {
    const shared = (rule.filters ?? []).flatMap(extensionOf);
    const routed = (rule.backendRefs ?? []).filter(({ weight }) => weight !== 0);
    const paths = routed.map((backend) => [
      ...shared,
      idOf(backend),
      ...(backend.filters ?? []).flatMap(extensionOf),
    ]);
    return (paths.length > 0 ? paths : [shared]).every((path) =>
      suspects.every((each) => path.includes(each)),
    );
  };
  const rules = applicationRules(route);
  const main = rules.find(matchesEverything);
  return suspects.length > 0 && (main === undefined ? rules.every(isBroken) : isBroken(main));
}

/** Some controllers also report a Service without ready endpoints. */
function isUnusable(
  backend: BackendReference,
  route: Route,
  { reads, isGranted }: { readonly reads: RecordedReads; readonly isGranted: IsGranted },
): boolean {
  if (!isService(backend)) return false;
  const { namespace = route.metadata.namespace ?? "", name, port } = backend;
  const target = { group: "", kind: "Service", namespace, name };
  const service = reads.backendService(objectKey(target));
  if (service === undefined) return true;
  const { type, ports = [] } = service.spec ?? {};
  if (namespace !== route.metadata.namespace && !isGranted(target)) return true;
  reads.cost.spend(ports.length, "combinations of backends and ports");
  if (type === "ExternalName") return false;
  if (port !== undefined && ports.length > 0 && !ports.some((each) => each.port === port)) return true;
  return reads.sliceSummaries(objectKey(target)).every(({ ready }) => ready.length === 0);
}

function matchesEverything({ matches = [] }: RouteRule): boolean {
  return (
    matches.length === 0 ||
    matches.some(
      ({ path: { type = "PathPrefix", value = "/" } = {}, ...others }) =>
        type === "PathPrefix" && value === "/" && Object.keys(others).length === 0,
    )
  );
}

function filtersOf({ filters = [], backendRefs = [] }: RouteRule): readonly RouteFilter[] {
  return [...filters, ...backendRefs.flatMap((backend) => backend.filters ?? [])];
}

function extensionOf({ extensionRef }: RouteFilter): readonly string[] {
  return extensionRef === undefined ? [] : [`filter ${extensionRef.kind} ${extensionRef.name}`];
}

function isService({ group = "", kind = "Service" }: BackendReference): boolean {
  return group === "" && kind === "Service";
}

function idOf({ kind = "Service", namespace = "", name, port }: BackendReference): string {
  return `${kind} ${namespace}/${name}:${port}`;
}
