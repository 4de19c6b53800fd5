import assert from "node:assert/strict";
import {
  accepted,
  type AdmissionCase,
  deployment,
  deploymentsPath,
  named,
  pod,
  refused,
} from "./admission-case.ts";

const quota = (hard: object, rest: object = {}): object => ({
  kind: "ResourceQuota",
  ...named("q", { spec: { hard, ...rest } }),
});
const limitRange = (...limits: object[]): object => ({
  kind: "LimitRange",
  ...named("range", { spec: { limits } }),
});
const claim = (name: string, storage: string, storageClassName?: string): object =>
  named(name, {
    spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage } }, storageClassName },
  });
const cpu = (request: string, limit: string): object => ({
  requests: { cpu: request },
  limits: { cpu: limit },
});

export const limitCases: readonly AdmissionCase[] = [
  {
    name: "concurrent creates fill a quota exactly, and dry runs are not charged",
    given: () => [quota({ secrets: "3", "count/deployments.apps": "0" })],
    async run({ send }, setting) {
      await accepted(send("POST", "secrets?dryRun=All", named("dry")));
      const responses = await Promise.all(
        Array.from({ length: 12 }, (_, index) => send("POST", "secrets", named(`s${index}`))),
      );
      assert.equal(responses.filter(({ status }) => status === 201).length, 3);
      const message =
        'secrets "a" is forbidden: exceeded quota: q, requested: secrets=1, used: secrets=3, limited: secrets=3';
      await refused(send("POST", "secrets", named("a")), 403, message);
      await refused(
        send("POST", deploymentsPath(setting), deployment("a", 1)),
        403,
        /requested: count\/deployments.apps=1/,
      );
    },
  },
  {
    name: "a compute quota needs requests, and counts init containers and sidecars",
    given: () => [quota({ cpu: "1", "limits.memory": "1Gi" })],
    async run({ send }) {
      const resources = { requests: { cpu: "300m" }, limits: { memory: "384Mi" } };
      await refused(
        send("POST", "pods", pod("a")),
        403,
        'pods "a" is forbidden: failed quota: q: must specify cpu for: app; limits.memory for: app',
      );
      const initContainers = [
        { name: "sidecar", image: "a", restartPolicy: "Always", resources },
        { name: "init", image: "a", resources: { ...resources, requests: { cpu: "0.5" } } },
      ];
      await accepted(send("POST", "pods", pod("a", resources, { initContainers })));
      await refused(
        send("POST", "pods", pod("b", resources)),
        403,
        'pods "b" is forbidden: exceeded quota: q, requested: cpu=300m,limits.memory=384Mi, used: cpu=800m,limits.memory=768Mi, limited: cpu=1,limits.memory=1Gi',
      );
    },
  },
  {
    name: "a scoped quota counts only its Pods, including one that an update moves into it",
    given: () => [quota({ pods: "0" }, { scopes: ["Terminating", "BestEffort"] })],
    async run({ send }) {
      const deadline = { activeDeadlineSeconds: 60 };
      await accepted(send("POST", "pods", pod("a")));
      await accepted(send("POST", "pods", pod("b", cpu("1", "1"), deadline)));
      await refused(send("POST", "pods", pod("c", {}, deadline)), 403, /exceeded quota/);
      await refused(send("PATCH", "pods/a", { spec: deadline }), 403, /exceeded quota/);
    },
  },
  {
    name: "a quota limits node ports and storage, on create and update",
    given: () => [
      quota({
        "services.nodeports": "1",
        "requests.storage": "3Gi",
        "fast.storageclass.storage.k8s.io/persistentvolumeclaims": "0",
      }),
    ],
    async run({ send }) {
      const ports = [
        { name: "a", port: 80 },
        { name: "b", port: 81 },
      ];
      await accepted(send("POST", "services", named("a", { spec: { ports } })));
      await refused(
        send("PATCH", "services/a", { spec: { type: "NodePort" } }),
        403,
        /requested: services.nodeports=2, used: services.nodeports=0/,
      );
      await accepted(send("POST", "persistentvolumeclaims", claim("a", "2Gi")));
      await refused(
        send("POST", "persistentvolumeclaims", claim("b", "2Gi")),
        403,
        /used: requests.storage=2Gi/,
      );
      await refused(
        send("POST", "persistentvolumeclaims", claim("b", "1Gi", "fast")),
        403,
        /requested: fast.storageclass/,
      );
    },
  },
  {
    name: "a LimitRange sets defaults and says so",
    given: () => [
      limitRange({
        type: "Container",
        default: { cpu: "1", memory: "1Gi" },
        defaultRequest: { cpu: "100m" },
      }),
    ],
    async run({ send }) {
      const { metadata, spec, status } = await accepted(
        send("POST", "pods", pod("a", { limits: { memory: "2Gi" } })),
      );
      assert.deepEqual(spec.containers[0].resources, {
        limits: { cpu: "1", memory: "2Gi" },
        requests: { cpu: "100m", memory: "2Gi" },
      });
      assert.equal(
        metadata.annotations["kubernetes.io/limit-ranger"],
        "LimitRanger plugin set: cpu request for container app; cpu limit for container app",
      );
      assert.equal(status.qosClass, "Burstable");
    },
  },
  {
    name: "a LimitRange bounds containers, Pods and claims",
    given: () => [
      limitRange(
        { type: "Container", min: { cpu: "100m" }, max: { cpu: "2" }, maxLimitRequestRatio: { cpu: "4" } },
        { type: "Pod", max: { cpu: "1500m" } },
        { type: "PersistentVolumeClaim", max: { storage: "1Gi" } },
      ),
    ],
    async run({ send }) {
      const problems = [
        [cpu("50m", "100m"), "minimum cpu usage per Container is 100m, but request is 50m"],
        [
          cpu("100m", "450m"),
          "cpu max limit to request ratio per Container is 4, but provided ratio is 4.500000",
        ],
        [
          cpu("1", "3"),
          "[maximum cpu usage per Container is 2, but limit is 3, maximum cpu usage per Pod is 1500m, but limit is 3]",
        ],
      ] as const;
      for (const [resources, problem] of problems)
        await refused(send("POST", "pods", pod("a", resources)), 403, `pods "a" is forbidden: ${problem}`);
      await accepted(send("POST", "pods", pod("a", cpu("100m", "400m"))));
      await refused(
        send("POST", "persistentvolumeclaims", claim("a", "2Gi")),
        403,
        /maximum storage usage per PersistentVolumeClaim is 1Gi, but request is 2Gi$/,
      );
    },
  },
];
