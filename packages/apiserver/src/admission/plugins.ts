import { preventEscalation } from "../auth/rbac/escalation.ts";
import { serviceAccountAdmission } from "../auth/service-accounts/pod-admission.ts";
import { serviceAllocation } from "../service-allocation/service-allocation.ts";
import type { ApiContext } from "../verbs/api-context.ts";
import { certificateRequests } from "./certificate-requests.ts";
import { classDefaults } from "./class-defaults.ts";
import { deviceTaintTimes } from "./device-taints.ts";
import { dynamicAdmission } from "./dynamic/dynamic-admission.ts";
import { paramAccess } from "./dynamic/param-access.ts";
import { limitRanger } from "./limit-ranger.ts";
import { nodeTaints } from "./node-taints.ts";
import type { AdmissionPlugin } from "./plugin.ts";
import { defaultTolerationSeconds, priority, runtimeClass } from "./pod-plugins.ts";
import { resourceQuota } from "./quota/resource-quota.ts";
import { storageFinalizers, volumePhaseTimes } from "./volumes.ts";

/**
 * Creates the admission plugins of one server. Each phase calls them in this order, which is kube-apiserver's: built-in
 * plugins, then policies and webhooks, and ResourceQuota last so that a rejected write is not charged.
 */
export function admissionPlugins(context: ApiContext): readonly AdmissionPlugin[] {
  return [
    limitRanger(context),
    serviceAccountAdmission(context),
    priority(context),
    defaultTolerationSeconds,
    runtimeClass(context),
    nodeTaints,
    classDefaults(context),
    storageFinalizers,
    volumePhaseTimes(context),
    deviceTaintTimes(context),
    certificateRequests(context),
    serviceAllocation(context),
    preventEscalation(context.access),
    paramAccess(context),
    dynamicAdmission(context),
    resourceQuota(context),
  ];
}
