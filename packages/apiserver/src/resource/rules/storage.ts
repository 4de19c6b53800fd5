/** The storage.k8s.io group. */
import { validateDns1123Subdomain } from "@meridian/kube";
import type { ResourceRules } from "../definition.ts";
import { checkDriverName, checkLabelSelector, checkNonNegativeQuantity, checkUnique } from "./checks.ts";
import { defaulter, ifSet } from "./defaults.ts";
import { validator } from "./field.ts";
import { volumeSpecDefaults } from "./volumes.ts";

export const storageClassRules: Partial<ResourceRules> = {
  defaults: defaulter({ reclaimPolicy: "Delete", volumeBindingMode: "Immediate" }),
  validate: validator((storageClass) => {
    checkDriverName(storageClass.at("provisioner"));
    storageClass.at("reclaimPolicy").oneOf(["Delete", "Retain"]);
    storageClass.at("volumeBindingMode").oneOf(["Immediate", "WaitForFirstConsumer"]);
    for (const name of ["parameters", "provisioner", "reclaimPolicy", "volumeBindingMode"]) {
      storageClass.at(name).immutable();
    }
  }),
};

export const volumeAttributesClassRules: Partial<ResourceRules> = {
  validate: validator((attributes) => {
    checkDriverName(attributes.at("driverName"));
    attributes.at("parameters").require();
    for (const field of [attributes.at("driverName"), attributes.at("parameters")]) {
      if (field.changed) field.forbidden("field is immutable");
    }
  }),
};

export const volumeAttachmentRules: Partial<ResourceRules> = {
  defaults: defaulter({ spec: { source: { inlineVolumeSpec: ifSet(volumeSpecDefaults) } } }),
  validate: validator((attachment) => {
    const spec = attachment.at("spec");
    checkDriverName(spec.at("attacher"));
    spec.at("nodeName").matches(validateDns1123Subdomain);
    const source = spec.at("source");
    const detail = "needs exactly one of inlineVolumeSpec and persistentVolumeName";
    if (source.require(detail) && source.keys.length > 1) source.forbidden(detail);
    source.at("persistentVolumeName").ifPresent?.matches(validateDns1123Subdomain);
    spec.immutable();
  }),
};

export const csiDriverRules: Partial<ResourceRules> = {
  nameRule: "path-segment",
  defaults: defaulter({
    spec: {
      attachRequired: true,
      podInfoOnMount: false,
      volumeLifecycleModes: ["Persistent"],
      storageCapacity: false,
      fsGroupPolicy: "ReadWriteOnceWithFSType",
      requiresRepublish: false,
      seLinuxMount: false,
    },
  }),
  validate: validator((driver) => {
    driver.at("metadata.name").matches((name) => validateDns1123Subdomain(name.toLowerCase()));
    driver.at("spec.fsGroupPolicy").oneOf(["File", "None", "ReadWriteOnceWithFSType"]);
    const modes = driver.at("spec.volumeLifecycleModes");
    for (const mode of modes.items) mode.reportedAt(modes.path).oneOf(["Persistent", "Ephemeral"]);
    modes.immutable();
    driver.at("spec.attachRequired").reportedAt("spec.attachedRequired").immutable();
  }),
};

export const csiNodeRules: Partial<ResourceRules> = {
  validate: validator((node) => {
    const drivers = node.at("spec.drivers").items;
    checkUnique(drivers.map((driver) => driver.at("name")));
    for (const driver of drivers) {
      checkDriverName(driver.at("name"));
      driver.at("nodeID").require();
      driver.at("allocatable.count").atLeast(0);
    }
  }),
};

export const csiStorageCapacityRules: Partial<ResourceRules> = {
  validate: validator((capacity) => {
    checkLabelSelector(capacity.at("nodeTopology"));
    capacity.at("storageClassName").matches(validateDns1123Subdomain);
    checkNonNegativeQuantity(capacity.at("capacity"));
    capacity.at("nodeTopology").immutable();
    capacity.at("storageClassName").immutable();
  }),
};
