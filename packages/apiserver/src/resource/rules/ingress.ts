import {
  validateDns1123Label,
  validateDns1123Subdomain,
  validatePathSegmentName,
  validateWildcardDns1123Subdomain,
} from "@meridian/kube";
import type { ResourceRules } from "../definition.ts";
import { checkLoadBalancerStatus, validateHostName } from "./addresses.ts";
import { checkPort, validatePortName } from "./checks.ts";
import { defaulter, ifSet } from "./defaults.ts";
import { type Field, validator } from "./field.ts";

/** The predecessor of `spec.ingressClassName`. */
export const ingressClassAnnotation = "kubernetes.io/ingress.class";

export const ingressRules: Partial<ResourceRules> = {
  validate: validator((ingress) => {
    const spec = ingress.at("spec");
    const defaultBackend = spec.at("defaultBackend");
    if (defaultBackend.isSet) checkBackend(defaultBackend);
    else if (spec.at("rules").isEmpty)
      spec.invalid("either `defaultBackend` or `rules` must be specified", null);

    for (const rule of spec.at("rules").items) {
      rule.at("host").ifPresent?.matches(orWildcard(validateHostName));
      if (rule.at("http").isSet) rule.at("http.paths").require();
      for (const path of rule.at("http.paths").items) checkPath(path);
    }
    for (const tls of spec.at("tls").items) {
      for (const host of tls.at("hosts").items) host.matches(orWildcard(validateDns1123Subdomain));
      tls.at("secretName").ifPresent?.matches(validateDns1123Subdomain);
    }

    const className = spec.at("ingressClassName");
    const annotation = ingress.at("metadata.annotations").item(ingressClassAnnotation);
    if (className.isSet) className.matches(validateDns1123Subdomain);
    if (!ingress.isUpdate && className.isSet && annotation.isSet && annotation.text !== className.text) {
      annotation
        .reportedAt(`annotations.${ingressClassAnnotation}`)
        .invalid("must match `ingressClassName` when both are specified");
    }
    checkLoadBalancerStatus(ingress.at("status.loadBalancer"));
  }),
};

export const ingressClassRules: Partial<ResourceRules> = {
  defaults: defaulter({ spec: { parameters: ifSet({ scope: "Cluster" }) } }),
  validate: validator((ingressClass) => {
    const controller = ingressClass.at("spec.controller");
    controller.require()?.matches(validateDomainPrefixedPath);
    controller.immutable();

    const parameters = ingressClass.at("spec.parameters");
    if (!parameters.isSet) return;
    checkReference(parameters);
    const scope = parameters.at("scope");
    const namespace = parameters.at("namespace");
    const detail = `\`parameters.scope\` is set to '${scope.text}'`;
    scope.oneOf(["Cluster", "Namespace"]);
    if (scope.text === "Namespace" && namespace.require(detail)) namespace.matches(validateDns1123Label);
    if (scope.text === "Cluster" && namespace.isSet) namespace.forbidden(detail);
  }),
};

function orWildcard(rule: (text: string) => string[]): (text: string) => string[] {
  return (text) => (text.includes("*") ? validateWildcardDns1123Subdomain(text) : rule(text));
}

function validateDomainPrefixedPath(text: string): string[] {
  const domain = /^([^/]+)\/./.exec(text)?.[1];
  if (domain === undefined) return ['must be a domain-prefixed path (such as "acme.io/foo")'];
  return validateDns1123Subdomain(domain);
}

function checkPath(entry: Field): void {
  const type = entry.at("pathType");
  if (!type.require("pathType must be specified")) return;
  type.oneOf(["Exact", "ImplementationSpecific", "Prefix"]);
  const path = entry.at("path");
  if (type.text === "Exact" || type.text === "Prefix") path.matches(validateLiteralPath);
  else path.ifPresent?.matches(validateAbsolutePath);
  checkBackend(entry.at("backend"));
}

function validateAbsolutePath(path: string): string[] {
  return path.startsWith("/") ? [] : ["must be an absolute path"];
}

function validateLiteralPath(path: string): string[] {
  return [
    ...validateAbsolutePath(path),
    ...["//", "/./", "/../", "%2f", "%2F"]
      .filter((part) => path.includes(part))
      .map((part) => `must not contain '${part}'`),
    ...["/..", "/."].filter((end) => path.endsWith(end)).map((end) => `cannot end with '${end}'`),
  ];
}

function checkBackend(backend: Field): void {
  const service = backend.at("service");
  const resource = backend.at("resource");
  if (service.isSet === resource.isSet) {
    const detail = service.isSet
      ? "cannot set both resource and service backends"
      : "resource or service backend is required";
    return backend.invalid(detail, "");
  }
  if (resource.isSet) return checkReference(resource);

  service.at("name").require()?.matches(validateDns1123Label);
  const name = service.at("port.name").ifPresent;
  const number = service.at("port.number").ifPresent;
  if (name && number) backend.invalid("cannot set both port name & port number", "");
  else if (name) name.matches(validatePortName);
  else if (number) checkPort(number);
  else backend.required("port name or number is required");
}

function checkReference(reference: Field): void {
  reference.at("apiGroup").ifPresent?.matches(validateDns1123Subdomain);
  for (const field of [reference.at("kind"), reference.at("name")]) {
    field.require()?.matches(validatePathSegmentName);
  }
}
