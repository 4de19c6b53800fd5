/** Validation of references to a Pod's own fields and resources, in environment variables and volumes. */
import type { Field } from "../field.ts";

const metadataPaths = ["metadata.name", "metadata.namespace", "metadata.uid"];

const fieldPaths = {
  env: [
    ...metadataPaths,
    "spec.nodeName",
    "spec.serviceAccountName",
    "status.hostIP",
    "status.hostIPs",
    "status.podIP",
    "status.podIPs",
  ],
  volume: [...metadataPaths, "metadata.annotations", "metadata.labels"],
};

const resources = ["limits", "requests"].flatMap((list) =>
  ["cpu", "ephemeral-storage", "memory"].map((name) => `${list}.${name}`),
);

/** Checks the `fieldRef` and `resourceFieldRef` of an environment variable's source or of a volume's file. */
export function checkDownwardApi(source: Field, use: "env" | "volume"): void {
  const path = source.at("fieldRef.fieldPath");
  if (source.at("fieldRef").isSet && path.require()) {
    // `spec.host` is a deprecated alias of `spec.nodeName`.
    const isSpecial = /^(?:metadata\.(?:labels|annotations)\['.+'\]|spec\.host)$/.test(path.text);
    if (!isSpecial && !fieldPaths[use].includes(path.text)) {
      path.invalid(
        `must be metadata.labels['<key>'], metadata.annotations['<key>'] or one of ${fieldPaths[use].join(", ")}`,
      );
    }
  }
  const reference = source.at("resourceFieldRef");
  if (!reference.isSet) return;
  if (use === "volume") reference.at("containerName").require();
  const resource = reference.at("resource");
  if (resource.require() && !/^(?:limits|requests)\.hugepages-/.test(resource.text))
    resource.oneOf(resources);
}
