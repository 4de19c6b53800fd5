/** PersistentVolume and PersistentVolumeClaim. */
import {
  deepEqual,
  isJsonObject,
  type Json,
  type JsonObject,
  validateDns1123Subdomain,
} from "@meridian/kube";
import type { ResourceRules } from "../definition.ts";
import { checkDriverName, checkLabelSelector, nanosOf } from "./checks.ts";
import { defaulter, type Defaults, derived, ifSet } from "./defaults.ts";
import { type Field, fieldOf, validator } from "./field.ts";
import { specOf, withSpec } from "./workloads/object-spec.ts";
import { checkNodeSelector } from "./workloads/pod-scheduling.ts";

export const volumeSpecDefaults: Defaults = {
  hostPath: ifSet({ type: "" }),
  iscsi: ifSet({ iscsiInterface: "default" }),
  rbd: ifSet({ pool: "rbd", user: "admin", keyring: "/etc/ceph/keyring" }),
  azureDisk: ifSet({ cachingMode: "ReadWrite", fsType: "ext4", readOnly: false, kind: "Shared" }),
  scaleIO: ifSet({ storageMode: "ThinProvisioned", fsType: "xfs" }),
};

/** The fields of a PersistentVolume's spec that are not a volume source. */
const volumeSettings = new Set([
  "accessModes",
  "capacity",
  "claimRef",
  "mountOptions",
  "nodeAffinity",
  "persistentVolumeReclaimPolicy",
  "storageClassName",
  "volumeAttributesClassName",
  "volumeMode",
]);

const requiredSourceFields: ReadonlyMap<string, readonly string[]> = new Map([
  ["csi", ["volumeHandle"]],
  ["hostPath", ["path"]],
  ["local", ["path"]],
  ["nfs", ["server", "path"]],
]);

export const volumeRules: Partial<ResourceRules> = {
  defaults: defaulter({
    spec: { ...volumeSpecDefaults, persistentVolumeReclaimPolicy: "Retain", volumeMode: "Filesystem" },
    status: { phase: "Pending" },
  }),
  validate: validator((volume) => {
    const spec = volume.at("spec");
    checkVolumeSettings(spec);
    spec.at("persistentVolumeReclaimPolicy").oneOf(["Delete", "Recycle", "Retain"]);
    const capacity = spec.at("capacity");
    if (capacity.require() && capacity.keys.join() !== "storage") capacity.oneOf(["storage"]);
    checkPositiveQuantity(capacity.item("storage"));

    const affinity = spec.at("nodeAffinity");
    if (affinity.isSet) affinity.at("required").require("must specify required node constraints");
    else if (spec.at("local").isSet) affinity.required("Local volume requires node affinity");
    if (affinity.at("required").isSet) checkNodeSelector(affinity.at("required"));
    if (affinity.old.isSet) affinity.reportedAt("nodeAffinity").immutable();
    checkVolumeSource(spec);
  }),
};

function checkVolumeSource(spec: Field): void {
  const [source, ...others] = spec.keys.filter((name) => !volumeSettings.has(name));
  if (source === undefined) return spec.required("must specify a volume type");
  for (const other of others) spec.at(other).forbidden("may not specify more than 1 volume type");
  for (const name of requiredSourceFields.get(source) ?? []) spec.at(source).at(name).require();
  if (source === "csi") checkDriverName(spec.at("csi.driver"));
  const nfsPath = spec.at("nfs.path");
  if (!nfsPath.text.startsWith("/")) nfsPath.ifPresent?.invalid("must be an absolute path");

  const mayChange = spec.at("csi.controllerExpandSecretRef").old.isSet ? [] : ["controllerExpandSecretRef"];
  if (spec.at(source).changedKeys.some((name) => !mayChange.includes(name))) {
    spec.at("persistentvolumesource").forbidden("spec.persistentvolumesource is immutable after creation");
  }
}

export const claimSpecDefaults: Defaults = { volumeMode: "Filesystem" };

/** The defaults of a claim, and of a claim template in a StatefulSet. */
export const claimDefaults: Defaults = { spec: claimSpecDefaults, status: { phase: "Pending" } };

/** `dataSource` and `dataSourceRef` mirror each other, except that only the latter can name another namespace. */
const dataSources: Defaults = {
  dataSourceRef: derived((spec) => spec["dataSource"]),
  dataSource: derived(({ dataSourceRef: ref }: JsonObject) =>
    isJsonObject(ref) && !ref["namespace"] ? ref : undefined,
  ),
};

/** Without `dataSourceRef`, only a claim or a snapshot can be the source. Anything else, such as `{}`, is dropped. */
function supportedDataSource(source: Json | undefined, spec: JsonObject): Json | undefined {
  const type = ["apiGroup", "kind"].map((name) => fieldOf(source).at(name).text).join("/");
  const isSupported = ["/PersistentVolumeClaim", "snapshot.storage.k8s.io/VolumeSnapshot"].includes(type);
  return isSupported || spec["dataSourceRef"] ? source : undefined;
}

export const claimRules: Partial<ResourceRules> = {
  defaults: defaulter(claimDefaults),
  complete: (claim, old) => {
    const hadSource = old !== undefined && specOf(old).at("dataSource").isSet;
    return withSpec(hadSource ? claim : withSpec(claim, { dataSource: supportedDataSource }), dataSources);
  },
  validate: validator((claim) => {
    checkClaimSpec(claim.at("spec"));
    if (claim.isUpdate) checkClaimUpdate(claim);
  }),
};

export function checkClaimSpec(spec: Field): void {
  checkVolumeSettings(spec);
  checkLabelSelector(spec.at("selector"));
  const size = spec.at("resources.requests.storage").reportedAt(`${spec.path}.resources[storage]`);
  if (size.require()) checkPositiveQuantity(size);
  for (const source of [spec.at("dataSource"), spec.at("dataSourceRef")].filter(({ isSet }) => isSet)) {
    source.at("name").require();
    source.at("kind").require();
  }
}

function checkClaimUpdate(claim: Field): void {
  const spec = claim.at("spec");
  const isBound = claim.at("status.phase").text === "Bound";
  const size = spec.at("resources.requests.storage");
  const isResized = nanosOf(size) !== nanosOf(size.old);
  const mayChange = (name: string): boolean => {
    if (name === "volumeName" || name === "storageClassName") return !spec.at(name).old.isSet;
    if (name === "resources") return (isBound || !isResized) && !spec.at("resources.limits").changed;
    // A claim that was stored with only one of the two data source fields gains the other.
    if (name in dataSources)
      return Object.keys(dataSources).some((each) => deepEqual(spec.at(each).old.value, spec.at(name).value));
    return name === "volumeAttributesClassName" && isBound;
  };
  if (!spec.changedKeys.every(mayChange)) {
    spec.forbidden(
      "spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims",
    );
  }
  const nanos = nanosOf(size) ?? 0n;
  if (nanos < (nanosOf(size.old) ?? 0n) && nanos <= (nanosOf(claim.at("status.capacity.storage")) ?? 0n)) {
    size.forbidden("field can not be less than status.capacity");
  }
}

/** Checks the fields that volumes and claims share. */
function checkVolumeSettings(spec: Field): void {
  const modes = spec.at("accessModes");
  modes.require("at least 1 access mode is required");
  for (const mode of modes.items) {
    mode.reportedAt(modes.path).oneOf(["ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod"]);
  }
  const names = new Set(modes.items.map(({ text }) => text));
  if (names.has("ReadWriteOncePod") && names.size > 1)
    modes.forbidden("may not use ReadWriteOncePod with other access modes");
  spec.at("storageClassName").ifPresent?.matches(validateDns1123Subdomain);
  spec.at("volumeAttributesClassName").ifPresent?.matches(validateDns1123Subdomain);
  spec.at("volumeMode").oneOf(["Block", "Filesystem"]);
  if (spec.old.at("accessModes").isSet) spec.at("volumeMode").reportedAt("volumeMode").immutable();
}

function checkPositiveQuantity(quantity: Field): void {
  if ((nanosOf(quantity) ?? 1n) <= 0n) quantity.invalid("must be greater than zero");
}

/** The finalizers that keep an object from being deleted while it is in use. */
export const protectionFinalizers: readonly { apiVersion: string; kind: string; finalizer: string }[] = [
  { apiVersion: "v1", kind: "PersistentVolume", finalizer: "kubernetes.io/pv-protection" },
  { apiVersion: "v1", kind: "PersistentVolumeClaim", finalizer: "kubernetes.io/pvc-protection" },
  {
    apiVersion: "storage.k8s.io/v1",
    kind: "VolumeAttributesClass",
    finalizer: "kubernetes.io/vac-protection",
  },
];
