import { certificateRequests } from "../admission/certificate-requests.ts";
import { classDefaults } from "../admission/class-defaults.ts";
import { deviceTaintTimes } from "../admission/device-taints.ts";
import { dynamicAdmission } from "../admission/dynamic/dynamic-admission.ts";
import { paramAccess } from "../admission/dynamic/param-access.ts";
import { limitRanger } from "../admission/limit-ranger.ts";
import { nodeTaints } from "../admission/node-taints.ts";
import { defaultTolerationSeconds, priority, runtimeClass } from "../admission/pod-plugins.ts";
import { resourceQuota } from "../admission/quota/resource-quota.ts";
import { storageFinalizers, volumePhaseTimes } from "../admission/volumes.ts";
import { preventEscalation } from "../auth/rbac/escalation.ts";
import { serviceAccountAdmission } from "../auth/service-accounts/pod-admission.ts";
import type { AdmissionPlugin } from "../context/admission-plugin.ts";
import type { ApiContext } from "../context/api-context.ts";
import { serviceAllocation } from "../service-allocation/service-allocation.ts";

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
