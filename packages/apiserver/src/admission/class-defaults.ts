/** The DefaultStorageClass and DefaultIngressClass plugins. */
import { type AdmissionPlugin, isFor } from "../context/admission-plugin.ts";
import type { ApiContext } from "../context/api-context.ts";
import type { ApiObject } from "../resource/definition.ts";
import { ingressClassAnnotation } from "../resource/rules/ingress.ts";

const classedResources = [
  {
    group: "",
    plural: "persistentvolumeclaims",
    field: "storageClassName",
    legacyAnnotation: "volume.beta.kubernetes.io/storage-class",
    classes: { group: "storage.k8s.io", version: "v1", plural: "storageclasses" },
    markers: [
      "storageclass.kubernetes.io/is-default-class",
      "storageclass.beta.kubernetes.io/is-default-class",
    ],
  },
  {
    group: "networking.k8s.io",
    plural: "ingresses",
    field: "ingressClassName",
    legacyAnnotation: ingressClassAnnotation,
    classes: { group: "networking.k8s.io", version: "v1", plural: "ingressclasses" },
    markers: ["ingressclass.kubernetes.io/is-default-class"],
  },
];

/** Gives a new claim or Ingress that names no class the default one. If there are several, the newest wins. */
export function classDefaults({ objects, registry }: ApiContext): AdmissionPlugin {
  return (request) => {
    if (request.operation !== "CREATE") return undefined;
    const row = classedResources.find(({ group, plural }) => isFor(request, group, plural));
    const classes = row && registry.served(row.classes);
    if (row === undefined || classes === undefined) return undefined;
    const createdAt = ({ metadata }: ApiObject): string => metadata.creationTimestamp ?? "";
    return {
      mutate: async (object) => {
        const spec = object["spec"] as Readonly<Record<string, unknown>>;
        if ((spec[row.field] ?? object.metadata.annotations?.[row.legacyAnnotation]) !== undefined)
          return object;
        const [chosen] = (await objects.all(classes))
          .filter(({ metadata }) => row.markers.some((marker) => metadata.annotations?.[marker] === "true"))
          .toArray()
          .sort((a, b) => createdAt(b).localeCompare(createdAt(a)));
        return chosen === undefined
          ? object
          : { ...object, spec: { ...spec, [row.field]: chosen.metadata.name } };
      },
    };
  };
}
