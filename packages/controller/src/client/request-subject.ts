import type { ResourceType } from "@meridian/kube";

/** The verb and target of a request, for errors, logs and metrics. */
export interface RequestSubject {
  readonly verb: string;
  /** A group-qualified resource such as `gslbs.k8gb.io`, or the path of a non-resource request. */
  readonly resource: string;
  readonly subresource?: string;
  readonly namespace?: string;
  readonly name?: string;
}

export interface SubjectPlace {
  readonly namespace?: string | undefined;
  readonly name?: string | undefined;
  readonly subresource?: string | undefined;
}

export function subjectOf(verb: string, type: ResourceType, place: SubjectPlace = {}): RequestSubject {
  const { namespace, name, subresource } = place;
  return {
    verb,
    resource: resourceName(type),
    ...(subresource === undefined ? {} : { subresource }),
    ...(namespace === undefined || namespace === "" ? {} : { namespace }),
    ...(name === undefined ? {} : { name }),
  };
}

/** `get configmaps default/web`, `update gslbs.k8gb.io/status default/web`, `list services`. */
export function describeSubject({ verb, resource, subresource, namespace, name }: RequestSubject): string {
  const path = [namespace, name].filter((part) => part !== undefined && part !== "").join("/");
  const collection = subresource === undefined ? resource : `${resource}/${subresource}`;
  return `${verb} ${collection}${path === "" ? "" : ` ${path}`}`;
}

/** The group-qualified resource name: `services`, `gslbs.k8gb.io`. */
export function resourceName(type: { readonly group: string; readonly plural: string }): string {
  return type.group === "" ? type.plural : `${type.plural}.${type.group}`;
}
