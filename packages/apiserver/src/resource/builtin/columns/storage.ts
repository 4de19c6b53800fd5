import type { ApiObject } from "../../definition.ts";
import { at, sizeAt, textAt } from "../cells.ts";
import { age, type Columns, flag, list, none, size, text, textsAt, unset, wide } from "./column.ts";

const attributesClass = text("spec.volumeAttributesClassName", unset);

/** The columns of volumes, storage classes and dynamic resources. */
export const storageColumns: Readonly<Record<string, Columns>> = {
  PersistentVolume: {
    Capacity: text("spec.capacity.storage", "0"),
    "Access Modes": (volume) => accessModes(volume, "spec"),
    "Reclaim Policy": text("spec.persistentVolumeReclaimPolicy"),
    Status: phase,
    Claim: (volume) =>
      ["namespace", "name"].flatMap((field) => textsAt(volume, `spec.claimRef.${field}`)).join("/"),
    StorageClass: text("spec.storageClassName"),
    VolumeAttributesClass: attributesClass,
    Reason: text("status.reason"),
    Age: age,
    VolumeMode: wide(text("spec.volumeMode", unset)),
  },
  PersistentVolumeClaim: {
    Status: phase,
    Volume: text("spec.volumeName"),
    Capacity: (claim) =>
      textAt(claim, "spec", "volumeName") && (textAt(claim, "status", "capacity", "storage") || "0"),
    "Access Modes": (claim) => accessModes(claim, "status"),
    StorageClass: text("spec.storageClassName"),
    VolumeAttributesClass: attributesClass,
    Age: age,
    VolumeMode: wide(text("spec.volumeMode", unset)),
  },
  StorageClass: {
    Provisioner: text("provisioner"),
    ReclaimPolicy: text("reclaimPolicy"),
    VolumeBindingMode: text("volumeBindingMode"),
    AllowVolumeExpansion: flag("allowVolumeExpansion"),
    Age: age,
  },
  VolumeAttributesClass: { DriverName: text("driverName"), Age: age },
  VolumeAttachment: {
    Attacher: text("spec.attacher"),
    PV: text("spec.source.persistentVolumeName"),
    Node: text("spec.nodeName"),
    Attached: flag("status.attached"),
    Age: age,
  },
  CSINode: { Drivers: size("spec.drivers"), Age: age },
  CSIDriver: {
    AttachRequired: flag("spec.attachRequired"),
    PodInfoOnMount: flag("spec.podInfoOnMount"),
    StorageCapacity: flag("spec.storageCapacity"),
    TokenRequests: list("spec.tokenRequests.*.audience", unset),
    RequiresRepublish: flag("spec.requiresRepublish"),
    Modes: list("spec.volumeLifecycleModes.*", none),
    Age: age,
  },
  DeviceClass: { Age: age },
  ResourceClaim: { State: claimState, Age: age },
  ResourceClaimTemplate: { Age: age },
  ResourceSlice: {
    Node: text("spec.nodeName"),
    Driver: text("spec.driver"),
    Pool: text("spec.pool.name"),
    Age: age,
  },
};

function phase(of: ApiObject): string {
  return of.metadata.deletionTimestamp === undefined ? textAt(of, "status", "phase") : "Terminating";
}

const modeAbbreviations = {
  ReadWriteOnce: "RWO",
  ReadOnlyMany: "ROX",
  ReadWriteMany: "RWX",
  ReadWriteOncePod: "RWOP",
};

function accessModes(of: ApiObject, part: "spec" | "status"): string {
  const modes = textsAt(of, `${part}.accessModes.*`);
  return Object.entries(modeAbbreviations)
    .flatMap(([mode, short]) => (modes.includes(mode) ? [short] : []))
    .join(",");
}

function claimState(claim: ApiObject): string {
  const states = [
    claim.metadata.deletionTimestamp !== undefined && "deleted",
    at(claim, "status", "allocation") !== undefined && "allocated",
    sizeAt(claim, "status", "reservedFor") > 0 && "reserved",
  ];
  return states.filter(Boolean).join(",") || "pending";
}
