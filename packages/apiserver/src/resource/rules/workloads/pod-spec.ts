import { validateDns1123Label, validateDns1123Subdomain, validateQualifiedName } from "@meridian/kube";
import { checkLabels, validateIp } from "../checks.ts";
import type { Field } from "../field.ts";
import { checkContainers } from "./containers.ts";
import { checkResources } from "./pod-resources.ts";
import { checkScheduling } from "./pod-scheduling.ts";
import { checkPodSecurity } from "./security-context.ts";
import { checkVolumes } from "./volumes.ts";

/** `claimNames` is given for a StatefulSet, which sets these volumes, the hostname and the subdomain of each Pod. */
export function checkPodTemplate(template: Field, claimNames?: readonly string[]): void {
  // kube-apiserver omits `metadata` from these paths.
  const metadata = template.at("metadata").reportedAt(template.path);
  checkLabels(metadata.at("labels"));
  const annotations = metadata.at("annotations");
  for (const key of annotations.keys) {
    for (const detail of validateQualifiedName(key.toLowerCase())) annotations.invalid(detail, key);
  }
  checkPodSpec(template.at("spec"), claimNames);
  template.at("spec.ephemeralContainers").ifPresent?.forbidden("not allowed in a Pod template");
}

export function checkPodSpec(spec: Field, claimNames?: readonly string[]): void {
  // A claim template replaces the volume of the same name.
  const claims = new Set(claimNames);
  const volumes = spec.at("volumes").items.filter((volume) => !claims.has(volume.at("name").text));
  checkVolumes(volumes);
  checkContainers(spec, new Set([...claims, ...volumes.map((volume) => volume.at("name").text)]));
  checkResources(spec.at("resources"));
  checkScheduling(spec);
  checkPodSecurity(spec.at("securityContext"));
  checkNetworking(spec);
  if (claimNames === undefined) {
    spec.at("hostname").ifPresent?.matches(validateDns1123Label);
    spec.at("subdomain").ifPresent?.matches(validateDns1123Label);
  }
  spec.at("restartPolicy").oneOf(["Always", "OnFailure", "Never"]);
  spec.at("preemptionPolicy").oneOf(["PreemptLowerPriority", "Never"]);
  spec.at("activeDeadlineSeconds").between(1, 2 ** 31 - 1);
  for (const name of ["serviceAccountName", "priorityClassName", "runtimeClassName"]) {
    spec.at(name).ifPresent?.matches(validateDns1123Subdomain);
  }
  for (const gate of spec.at("readinessGates").items) gate.at("conditionType").matches(validateQualifiedName);
  const os = spec.at("os");
  if (os.isSet && os.at("name").require()) os.at("name").reportedAt(os.path).oneOf(["linux", "windows"]);
}

function checkNetworking(spec: Field): void {
  for (const alias of spec.at("hostAliases").items) {
    alias.at("ip").matches(validateIp);
    for (const hostname of alias.at("hostnames").items) hostname.matches(validateDns1123Subdomain);
  }
  if (spec.at("hostNetwork").value === true) {
    for (const port of spec.at("containers").items.flatMap((container) => container.at("ports").items)) {
      if (port.at("hostPort").number !== port.at("containerPort").number) {
        port.at("hostPort").ifPresent?.invalid("must match `containerPort` when `hostNetwork` is true");
      }
    }
  }
  checkDns(spec.at("dnsPolicy"), spec.at("dnsConfig"));
}

function checkDns(policy: Field, config: Field): void {
  policy.oneOf(["ClusterFirstWithHostNet", "ClusterFirst", "Default", "None"]);
  const nameservers = config.at("nameservers");
  if (policy.text === "None")
    (config.isSet ? nameservers : config).require("needed when `dnsPolicy` is None");
  if (nameservers.items.length > 3) nameservers.invalid("must not have more than 3 nameservers");
  for (const nameserver of nameservers.items) nameserver.matches(validateIp);
  for (const search of config.at("searches").items) {
    // Search domains may be absolute, and may contain underscores.
    const name = search.text.replace(/\.$/, "").replaceAll("_", "a");
    if (search.text !== ".") search.matches(() => validateDns1123Subdomain(name));
  }
  for (const option of config.at("options").items)
    option.at("name").reportedAt(option.path).require("needs a name");
}
