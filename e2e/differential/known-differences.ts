/**
 * Where we differ from kube-apiserver. Each pattern is matched against a line of the test's report, which has the form
 * `Kind/name: request: difference`. docs/libraries/api-server.md summarizes the list.
 */
export const knownDifferences: readonly RegExp[] = [
  // An update that omits the name takes it from the URL.
  /: update with metadata(\.name removed| removed| = \{\}| = \{.*\}|\.name = ""): status \d+, expected 400$/,
  // An optional field that is set to "" or [] gets its default, or counts as unset.
  /(Policy|Mode|[pP]rotocol|pathType|hostname|apiGroup|nodeName|VolumeName|maxUnavailable|expression) = "": /,
  /^HorizontalPodAutoscaler\/.*\.policies(\[0\] removed| = \[\]): accepted despite/,
  /^HorizontalPodAutoscaler\/.*targetCPUUtilizationPercentage = 0: accepted despite/,

  // Rules that we do not check.
  /^FlowSchema\/.*: (accepted despite|missing) \w+ spec\.rules\[0\]\./,
  /^PriorityLevelConfiguration\/.*: accepted despite .*\.handSize$/,
  /^DeviceClass\/.*: (accepted despite|missing|extra) .*\.cel\.expression$/,
  /^ResourceSlice\/.*: accepted despite \w+ spec\.pool\.name$/,
  /^RuntimeClass\/.*: accepted despite FieldValueDuplicate scheduling\.tolerations/,
  /^CSINode\/.*: update .*: (accepted despite|missing) \w+ spec\.drivers$/,
  /^PersistentVolumeClaim\/.*: update with spec\.resources\.requests = .*: accepted despite/,
  /^Pod\/.*\.matchLabelKeys = .*: accepted despite/,

  // Both servers refuse the request, but one of them adds a cause that follows from another.
  /^(Deployment|ReplicaSet|StatefulSet|DaemonSet)\/.*: (missing|extra) \w+ spec\.selector(\..*\.key)?$/,
  /^StatefulSet\/.*: update .*: extra \w+ spec\.(volumeClaimTemplates|serviceName)/,
  /^StatefulSet\/.*: missing .*\.claimName$/,
  /^ControllerRevision\/.*: update .*: extra \w+ data$/,
  /^(Pod|Job)\/.*: create with metadata.*: (missing|extra) \w+ (metadata\.(name|labels)|spec\.volumes\[\d+\]\.name)$/,
  /^Job\/.*: update with spec\.manualSelector .*: extra /,
  /^Pod\/.*: extra \w+ spec\.resources\.requests\[unknown\]$/,
  /^PriorityClass\/.*: update .*: extra \w+ preemptionPolicy$/,
  /^PersistentVolume\/.*: missing \w+ spec\.(capacity|persistentvolumesource)$/,
  /^Service\/.*: (missing .*\.nodePort|extra \w+ spec\.ports)$/,
  /^ServiceCIDR\/.*: update .*: extra \w+ spec\.cidrs$/,
  /^MutatingAdmissionPolicy\/.*: missing .*\.resourceRules\.operations$/,
  /^CustomResourceDefinition\/.*: (missing|extra) \w+ (status\.storedVersions|spec\.names\.\w+|spec\.version)$/,
  /^CustomResourceDefinition\/.*: update .*: (missing|extra) \w+ (metadata\.name|spec\.(scope|group))$/,

  // Both servers refuse the request, but kube-apiserver gives another field or reason, or fails with 500.
  /: (missing FieldValueInvalid|extra FieldValueNotSupported) .*[sS]elector\.matchExpressions\[\d+\]\.operator$/,
  /^ValidatingWebhookConfiguration\/.*: (missing|extra) .*\.service\.(name|namespace)$/,
  /^CustomResourceDefinition\/.*: (missing|extra) .*\.openAPIV3Schema/,
  /^Service\/.*: update with spec\.ports = .*: status 422, expected 500$/,

  // Differences in the returned object.
  /: delete: code is 200, expected absent$/,
  /^(Namespace|CustomResourceDefinition)\/.*: delete: metadata\.(deletionGracePeriodSeconds|generation) /,
  /^CustomResourceDefinition\/.*: metadata\.finalizers /,
  // kube-apiserver also adds the generated labels of the template to a Job that has no labels of its own.
  /^Job\/.*: metadata\.labels\.\S*(controller-uid|job-name) is absent/,

  // Not differences in behavior: the administrators have other UIDs, and controllers race with the test.
  /^CertificateSigningRequest\/.*: spec\.uid /,
  /^(CustomResourceDefinition|FlowSchema|ResourceQuota)\/.*: (update .*|delete): status\./,
];
