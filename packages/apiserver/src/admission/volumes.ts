import { formatTime, type JsonObject } from "@meridian/kube";
import { type AdmissionPlugin, isFor } from "../context/admission-plugin.ts";
import type { ApiContext } from "../context/api-context.ts";
import type { ApiObject } from "../resource/definition.ts";
import { protectionFinalizers } from "../resource/rules/volumes.ts";

/** The StorageObjectInUseProtection plugin. The `storage-protection` controller removes its finalizers. */
export const storageFinalizers: AdmissionPlugin = ({ operation, resource: { definition } }) => {
  if (operation !== "CREATE" || definition.custom) return undefined;
  const finalizer = protectionFinalizers.find(({ kind }) => kind === definition.kind)?.finalizer;
  if (finalizer === undefined) return undefined;
  return {
    mutate: (object) => {
      const { finalizers = [] } = object.metadata;
      if (finalizers.includes(finalizer)) return object;
      return { ...object, metadata: { ...object.metadata, finalizers: [...finalizers, finalizer] } };
    },
  };
};

/** Records when a PersistentVolume entered its phase, unless the client does. */
export function volumePhaseTimes({ runtime }: ApiContext): AdmissionPlugin {
  const field = "lastPhaseTransitionTime";
  const statusOf = (volume: ApiObject | undefined): JsonObject => (volume?.["status"] ?? {}) as JsonObject;
  return (request) => {
    if (
      !isFor(request, "", request.operation === "CREATE" ? "persistentvolumes" : "persistentvolumes/status")
    ) {
      return undefined;
    }
    return {
      allocate: (volume) => {
        const [status, old] = [statusOf(volume), statusOf(request.oldObject)];
        if (status[field] && status[field] !== old[field]) return volume;
        const time = status["phase"] === old["phase"] ? old[field] : formatTime(runtime.clock.now());
        return time === undefined ? volume : { ...volume, status: { ...status, [field]: time } };
      },
    };
  };
}
