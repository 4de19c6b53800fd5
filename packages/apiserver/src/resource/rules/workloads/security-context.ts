import { checkUnique } from "../checks.ts";
import type { Field } from "../field.ts";
import { checkRelativePath, requireOneOf } from "./workload-checks.ts";

const idMax = 2 ** 31 - 1;
const sysctlName = /^[a-z0-9](?:[-_a-z0-9]*[a-z0-9])?(?:[./][a-z0-9](?:[-_a-z0-9]*[a-z0-9])?)*$/;

export function checkPodSecurity(context: Field): void {
  checkSharedFields(context);
  for (const id of [context.at("fsGroup"), ...context.at("supplementalGroups").items]) id.between(0, idMax);
  context.at("fsGroupChangePolicy").oneOf(["Always", "OnRootMismatch"]);
  const sysctls = context.at("sysctls").items.map((sysctl) => sysctl.at("name"));
  checkUnique(sysctls);
  for (const name of sysctls) {
    if (name.require() && (name.text.length > 253 || !sysctlName.test(name.text))) {
      name.invalid("must be a kernel parameter such as 'kernel.shm_rmid_forced'");
    }
  }
}

export function checkContainerSecurity(context: Field): void {
  checkSharedFields(context);
  if (context.at("allowPrivilegeEscalation").value === false && context.at("privileged").value === true) {
    context.invalid("cannot set `allowPrivilegeEscalation` to false and `privileged` to true");
  }
}

function checkSharedFields(context: Field): void {
  if (context.isEmpty) return;
  context.at("runAsUser").between(0, idMax);
  context.at("runAsGroup").between(0, idMax);
  for (const profile of [context.at("seccompProfile"), context.at("appArmorProfile")]) {
    if (!profile.isSet) continue;
    requireOneOf(profile.at("type"), ["Localhost", "RuntimeDefault", "Unconfined"]);
    const file = profile.at("localhostProfile");
    const isLocal = profile.at("type").text === "Localhost";
    if (isLocal && !file.isSet) file.required("must be set when type is Localhost");
    if (!isLocal && file.isSet) file.invalid("can only be set when type is Localhost");
  }
  checkRelativePath(context.at("seccompProfile.localhostProfile"));
}
