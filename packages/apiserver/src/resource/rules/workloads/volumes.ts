import { validateDns1123Label } from "@meridian/kube";
import { checkDriverName, checkUnique } from "../checks.ts";
import type { Field } from "../field.ts";
import { checkClaimSpec } from "../volumes.ts";
import { checkDownwardApi } from "./downward-api.ts";
import { checkNoParentSegment, checkRelativePath, chosenMember } from "./workload-checks.ts";

/** The members of the VolumeSource union. Of several that are set, all but the first in this order are reported. */
export const volumeSources: readonly string[] = `
  emptyDir hostPath gitRepo gcePersistentDisk awsElasticBlockStore secret nfs iscsi glusterfs flocker
  persistentVolumeClaim rbd cinder cephfs quobyte downwardAPI fc flexVolume configMap azureFile vsphereVolume
  photonPersistentDisk portworxVolume azureDisk storageos projected scaleIO csi ephemeral image`
  .trim()
  .split(/\s+/);

export function checkVolumes(volumes: readonly Field[]): void {
  checkUnique(volumes.map((volume) => volume.at("name")));
  for (const volume of volumes) {
    volume.at("name").require()?.matches(validateDns1123Label);
    const type = chosenMember(volume, volumeSources, "volume type");
    if (type !== undefined) sourceChecks[type]?.(volume.at(type));
  }
}

const hostPathTypes = [
  "BlockDevice",
  "CharDevice",
  "Directory",
  "DirectoryOrCreate",
  "File",
  "FileOrCreate",
  "Socket",
];

/** The sources of in-tree storage drivers are not checked. */
const sourceChecks: Readonly<Record<string, (source: Field) => void>> = {
  hostPath(source) {
    if (source.at("path").require()) checkNoParentSegment(source.at("path"));
    source.at("type").ifPresent?.oneOf(hostPathTypes);
  },
  secret: (source) => checkKeyFiles(source, "secretName"),
  configMap: (source) => checkKeyFiles(source, "name"),
  downwardAPI: checkDownwardFiles,
  persistentVolumeClaim: (source) => source.at("claimName").require(),
  csi: (source) => checkDriverName(source.at("driver")),
  nfs(source) {
    source.at("server").require();
    source.at("path").require();
    if (!source.at("path").text.startsWith("/")) source.at("path").invalid("must be an absolute path");
  },
  ephemeral(source) {
    const template = source.at("volumeClaimTemplate");
    if (template.isSet) checkClaimSpec(template.at("spec"));
    else template.required();
  },
  projected(source) {
    checkMode(source.at("defaultMode"));
    const paths = source
      .at("sources")
      .items.flatMap((projection) =>
        ["secret", "configMap", "downwardAPI"].flatMap((type) => projection.at(`${type}.items`).items),
      )
      .flatMap((file) => file.at("path").ifPresent?.text ?? []);
    if (new Set(paths).size < paths.length) source.invalid("conflicting duplicate paths", paths);
    for (const projection of source.at("sources").items) {
      for (const keys of [projection.at("secret"), projection.at("configMap")]) {
        if (keys.isSet) checkKeyFiles(keys, "name");
      }
      checkDownwardFiles(projection.at("downwardAPI"));
      const token = projection.at("serviceAccountToken");
      token.at("expirationSeconds").between(600, 2 ** 32);
      if (token.isSet) checkFilePath(token.reportedAt(source.path).at("path"));
    }
  },
};

/** Checks a source that projects the keys of a Secret or ConfigMap. */
function checkKeyFiles(source: Field, nameField: string): void {
  source.at(nameField).require();
  checkMode(source.at("defaultMode"));
  for (const file of source.at("items").items) {
    file.at("key").require();
    checkFilePath(file.at("path"));
    checkMode(file.at("mode"));
  }
}

function checkDownwardFiles(source: Field): void {
  checkMode(source.at("defaultMode"));
  for (const item of source.at("items").items) {
    const file = item.reportedAt(source.path);
    checkFilePath(file.at("path"));
    checkMode(file.at("mode"));
    checkDownwardApi(file, "volume");
    if (!file.at("fieldRef").isSet && !file.at("resourceFieldRef").isSet) {
      file.required("each item needs a fieldRef or a resourceFieldRef");
    }
  }
}

function checkFilePath(path: Field): void {
  if (path.require()) checkRelativePath(path);
}

function checkMode(mode: Field): void {
  if (mode.number < 0 || mode.number > 0o777)
    mode.invalid("must be between 0 and 0777 (511 in decimal), inclusive");
}
