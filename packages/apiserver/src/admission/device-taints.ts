import { formatTime } from "@meridian/kube";
import { type AdmissionPlugin, isFor } from "../context/admission-plugin.ts";
import type { ApiContext } from "../context/api-context.ts";
import { defaulter, each } from "../resource/rules/defaults.ts";

/**
 * Defaults `timeAdded` in the device taints of a ResourceSlice. kube-controller-manager dereferences it to schedule
 * evictions. This is a plugin because the other defaults have no clock.
 */
export function deviceTaintTimes({ runtime }: ApiContext): AdmissionPlugin {
  return (request) => {
    if (!isFor(request, "resource.k8s.io", "resourceslices")) return undefined;
    const taints = each({ timeAdded: formatTime(runtime.clock.now()) });
    return { mutate: defaulter({ spec: { devices: each({ taints }) } }) };
  };
}
