import { isJsonObject, type Json, type JsonObject } from "@meridian/kube";
import { type Defaults, derived, each, ifSet, nonZero, when, withDefaults } from "../defaults.ts";
import { fieldOf } from "../field.ts";
import { claimSpecDefaults, volumeSpecDefaults } from "../volumes.ts";
import { podLevelResourceDefaults, resourceDefaults, roundedToMillis } from "./pod-resources.ts";
import { volumeSources } from "./volumes.ts";

/** Matches an image reference whose tag is `latest`, or that has neither a tag nor a digest. */
const latestImage = /^(?:[\w.:[\]-]+\/)?[a-z0-9][a-z0-9._/-]*(?::latest(?:@.+)?)?$/;

function pullPolicyFor(image: Json | undefined): string {
  return typeof image === "string" && latestImage.test(image) ? "Always" : "IfNotPresent";
}

const httpGet = ifSet({ path: "/", scheme: "HTTP" });
const fieldRef = ifSet({ apiVersion: "v1" });

const probe = ifSet({
  httpGet,
  grpc: ifSet({ service: "" }),
  timeoutSeconds: nonZero(1),
  periodSeconds: nonZero(10),
  successThreshold: nonZero(1),
  failureThreshold: nonZero(3),
});

const containers = each({
  imagePullPolicy: derived(({ image }) => pullPolicyFor(image)),
  terminationMessagePath: "/dev/termination-log",
  terminationMessagePolicy: "File",
  ports: each({ protocol: "TCP" }),
  env: each({ valueFrom: ifSet({ fieldRef, fileKeyRef: ifSet({ optional: false }) }) }),
  resources: resourceDefaults,
  livenessProbe: probe,
  readinessProbe: probe,
  startupProbe: probe,
  lifecycle: ifSet({ postStart: ifSet({ httpGet }), preStop: ifSet({ httpGet }) }),
});

const defaultMode = 0o644;

const volumes = each({
  emptyDir: when((volume) => !volumeSources.some((source) => source in volume), {}),
  ...volumeSpecDefaults,
  secret: ifSet({ defaultMode }),
  configMap: ifSet({ defaultMode }),
  downwardAPI: ifSet({ defaultMode, items: each({ fieldRef }) }),
  projected: ifSet({
    defaultMode,
    sources: each({
      downwardAPI: ifSet({ items: each({ fieldRef }) }),
      serviceAccountToken: ifSet({ expirationSeconds: 3_600 }),
    }),
  }),
  ephemeral: ifSet({ volumeClaimTemplate: ifSet({ spec: claimSpecDefaults }) }),
  image: ifSet({ pullPolicy: derived(({ reference }) => pullPolicyFor(reference)) }),
});

const podSpec: Defaults = {
  containers,
  initContainers: containers,
  ephemeralContainers: containers,
  volumes,
  restartPolicy: "Always",
  terminationGracePeriodSeconds: 30,
  dnsPolicy: "ClusterFirst",
  securityContext: {},
  schedulerName: "default-scheduler",
  // `serviceAccount` is a deprecated alias.
  serviceAccountName: derived(({ serviceAccount }) => serviceAccount),
  serviceAccount: (_, { serviceAccountName }) => serviceAccountName,
  overhead: roundedToMillis,
  resources: resourceDefaults,
};

export const podTemplateDefaults: Defaults = { spec: podSpec };

/** The default for the `metadata` of a controller that takes its template's labels if it has none. */
export function labelsFromTemplate(metadata: Json | undefined, controller: JsonObject): Json | undefined {
  const labels = fieldOf(controller).at("spec.template.metadata.labels").ifPresent?.value;
  // A stored template may have mistyped labels, which would make the object impossible to update.
  const usable = isJsonObject(labels) && Object.values(labels).every((value) => typeof value === "string");
  const needsLabels = usable && isJsonObject(metadata) && fieldOf(metadata["labels"]).isEmpty;
  return needsLabels ? { ...metadata, labels } : metadata;
}

function requestsFromLimits(requests: Json | undefined, { limits }: JsonObject): Json | undefined {
  if (!isJsonObject(limits)) return requests;
  return withDefaults(requests ?? {}, limits as Defaults);
}

const requested = each({ resources: ifSet({ requests: requestsFromLimits }) });
const hostPorts = when(
  ({ hostNetwork }) => hostNetwork === true,
  each({ ports: each({ hostPort: derived(({ containerPort }) => containerPort) }) }),
);

/** These defaults apply to Pods but not to templates, where adding them would start a rollout. */
const podOnly: readonly Defaults[] = [
  { containers: requested, initContainers: requested },
  { containers: hostPorts, initContainers: hostPorts },
  {
    resources: podLevelResourceDefaults,
    enableServiceLinks: true,
    terminationGracePeriodSeconds: (seconds) => (typeof seconds === "number" && seconds < 0 ? 1 : seconds),
  },
];

/** `podIP` and the first of `podIPs` are the same address. If they differ, `podIP` wins. */
function podIpsFor(podIps: Json | undefined, { podIP }: JsonObject): Json | undefined {
  return podIP === undefined || podIP === firstIp(podIps) ? podIps : [{ ip: podIP }];
}

function firstIp(podIps: Json | undefined): Json | undefined {
  const first: unknown = Array.isArray(podIps) ? podIps[0] : undefined;
  return isJsonObject(first) ? first["ip"] : undefined;
}

export const podDefaults: Defaults = {
  spec: (spec) => [podSpec, ...podOnly].reduce(withDefaults, spec ?? {}),
  status: ifSet({ podIP: derived(({ podIPs }) => firstIp(podIPs)), podIPs: podIpsFor }),
};
