import { objectKey, type Condition } from "@meridian/kube";
import {
  gatewayGroup,
  gatewayObjects,
  listenerSetObjects,
  type Gateway,
  type ListenerOwner,
  type ListenerSet,
  type ParentReference,
  type Route,
} from "../../../resources/gateway-api.ts";
import { findObject, type Found } from "../../find-object.ts";
import { conditionText, currentCondition } from "./gateway-status.ts";
import type { RecordedReads } from "../../reference-source.ts";

/** The Gateways and ListenerSets that a route attaches to. A Service parent, for a mesh, has no external address. */
export function parentsOf({ spec, status }: Route): readonly ParentReference[] {
  // Default Gateways claim a route without being named in it, and then appear in its status.
  const usesDefaults = (spec?.useDefaultGateways ?? "None") !== "None";
  const claiming = usesDefaults ? (status?.parents ?? []).flatMap(({ parentRef }) => parentRef ?? []) : [];
  return (spec?.parentRefs ?? []).filter(isGatewayParent).concat(claiming.filter(isGatewayParent));
}

function isGatewayParent({ group = gatewayGroup, kind = "Gateway" }: ParentReference): boolean {
  return group === gatewayGroup && ["Gateway", "ListenerSet"].includes(kind);
}

/** The route's current `Accepted` condition for a parent. */
export function acceptanceOf(parent: ParentReference, route: Route): Condition | undefined {
  return parentCondition(parent, route, "Accepted");
}

/** The route's current conditions for a parent that say that some rules are not served. */
export function faultConditions(parent: ParentReference, route: Route): readonly Condition[] {
  const resolved = parentCondition(parent, route, "ResolvedRefs");
  const partial = parentCondition(parent, route, "PartiallyInvalid");
  return [
    ...(resolved?.status === "False" ? [resolved] : []),
    ...(partial?.status === "True" ? [partial] : []),
  ];
}

/** If several controllers report the condition, True wins. */
function parentCondition(parent: ParentReference, route: Route, type: string): Condition | undefined {
  const reported = (route.status?.parents ?? [])
    .filter(({ parentRef }) => parentRef !== undefined && isSameParent(parentRef, parent, route))
    .flatMap(({ conditions }) => currentCondition(route, conditions, type) ?? []);
  return (
    reported.find(({ status }) => status === "True") ?? reported.find(({ status }) => status === "False")
  );
}

/** Why a parent rejects a route, according to the route's status. */
export function refusalOf(parent: ParentReference, route: Route): string | undefined {
  const accepted = acceptanceOf(parent, route);
  if (accepted?.status !== "False") return undefined;
  return `${parentName(parent, route)} does not accept it: ${conditionText(accepted)}`;
}

/** `Gateway demo/edge` */
export function parentName(parent: ParentReference, route: Route): string {
  return `${parent.kind ?? "Gateway"} ${keyOf(parent, route)}`;
}

/** The Gateway that a parent is or belongs to. */
export function gatewayOf(parent: ParentReference, route: Route, reads: RecordedReads): Found<Gateway> {
  const namedBy = objectKey(route.metadata);
  if (parent.kind !== "ListenerSet")
    return findObject(reads, gatewayObjects, { key: keyOf(parent, route), namedBy });
  const set = listenerSetOf(parent, route, reads);
  if (set.is !== "found") return set;
  const { metadata, spec } = set.object;
  const { namespace = metadata.namespace ?? "", name = "" } = spec?.parentRef ?? {};
  return findObject(reads, gatewayObjects, { key: `${namespace}/${name}`, namedBy: objectKey(metadata) });
}

export function listenerOwnerOf(
  parent: ParentReference,
  route: Route,
  reads: RecordedReads,
): Found<ListenerOwner> {
  return parent.kind === "ListenerSet"
    ? listenerSetOf(parent, route, reads)
    : gatewayOf(parent, route, reads);
}

function listenerSetOf(parent: ParentReference, route: Route, reads: RecordedReads): Found<ListenerSet> {
  const at = { key: keyOf(parent, route), namedBy: objectKey(route.metadata) };
  return findObject(reads, listenerSetObjects, at);
}

function keyOf({ namespace, name }: ParentReference, { metadata }: Route): string {
  return `${namespace ?? metadata.namespace ?? ""}/${name}`;
}

function isSameParent(one: ParentReference, other: ParentReference, route: Route): boolean {
  const { namespace = "" } = route.metadata;
  return (
    one.name === other.name &&
    one.sectionName === other.sectionName &&
    one.port === other.port &&
    (one.namespace ?? namespace) === (other.namespace ?? namespace) &&
    (one.kind ?? "Gateway") === (other.kind ?? "Gateway") &&
    (one.group ?? gatewayGroup) === (other.group ?? gatewayGroup)
  );
}
