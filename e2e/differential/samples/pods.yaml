apiVersion: v1
kind: Pod
metadata:
  name: containers
  labels: { app: web }
  annotations: { note: text }
spec:
  initContainers:
    - name: init
      image: busybox
      command: [sh, -c, "true"]
    - name: sidecar
      image: registry.example.com:5000/proxy:latest
      restartPolicy: Always
      startupProbe: { grpc: { port: 9000 } }
  containers:
    - name: web
      image: nginx:1.27
      imagePullPolicy: Never
      terminationMessagePolicy: FallbackToLogsOnError
      ports:
        - { name: http, containerPort: 80, hostPort: 8080 }
        - { name: dns, containerPort: 53, protocol: UDP }
      env:
        - { name: PLAIN, value: text }
        - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
        - { name: CPU, valueFrom: { resourceFieldRef: { resource: limits.cpu } } }
        - { name: COLOR, valueFrom: { configMapKeyRef: { name: settings, key: color } } }
        - { name: PASSWORD, valueFrom: { secretKeyRef: { name: login, key: password } } }
      envFrom:
        - { prefix: APP_, configMapRef: { name: settings } }
        - { secretRef: { name: login } }
      resources:
        requests: { cpu: "0.1" }
        limits: { cpu: 500m, memory: 1024Mi, example.com/gpu: "1" }
      resizePolicy: [{ resourceName: cpu, restartPolicy: NotRequired }]
      livenessProbe:
        httpGet: { port: http, scheme: HTTPS, httpHeaders: [{ name: X-Probe, value: live }] }
        successThreshold: 1
        terminationGracePeriodSeconds: 5
      readinessProbe: { tcpSocket: { port: 80 }, initialDelaySeconds: 5, periodSeconds: 3 }
      lifecycle:
        postStart: { exec: { command: ["true"] } }
        preStop: { sleep: { seconds: 5 } }
      securityContext:
        runAsUser: 1000
        privileged: false
        allowPrivilegeEscalation: false
        capabilities: { drop: [ALL] }
        seccompProfile: { type: Localhost, localhostProfile: web.json }
---
apiVersion: v1
kind: Pod
metadata: { name: volumes }
spec:
  containers:
    - name: web
      image: nginx
      volumeMounts:
        - { name: scratch, mountPath: /tmp, subPath: web, mountPropagation: None }
  volumes:
    - { name: scratch, emptyDir: { sizeLimit: 1Gi } }
    - { name: host, hostPath: { path: /var/log, type: Directory } }
    - { name: login, secret: { secretName: login, defaultMode: 256 } }
    - { name: settings, configMap: { name: settings, items: [{ key: color, path: color, mode: 256 }] } }
    - { name: data, persistentVolumeClaim: { claimName: data } }
    - { name: shared, nfs: { server: nfs.example.com, path: /export } }
    - { name: driver, csi: { driver: csi.example.com } }
    - { name: info, downwardAPI: { items: [{ path: labels, fieldRef: { fieldPath: metadata.labels } }] } }
    - name: projected
      projected:
        sources:
          - serviceAccountToken: { path: token, expirationSeconds: 600 }
          - configMap: { name: settings, items: [{ key: color, path: color }] }
          - secret: { name: login }
    - name: temporary
      ephemeral:
        volumeClaimTemplate:
          spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
apiVersion: v1
kind: Pod
metadata:
  name: scheduling
  labels: { app: web, version: one }
spec:
  containers: [{ name: web, image: nginx, ports: [{ containerPort: 80 }] }]
  restartPolicy: OnFailure
  activeDeadlineSeconds: 600
  terminationGracePeriodSeconds: 10
  hostNetwork: true
  hostname: web
  subdomain: shop
  hostAliases: [{ ip: 192.0.2.1, hostnames: [db.example.com] }]
  dnsPolicy: None
  dnsConfig: { nameservers: [192.0.2.53], searches: [example.com], options: [{ name: ndots, value: "2" }] }
  imagePullSecrets: [{ name: registry }]
  os: { name: linux }
  priorityClassName: system-cluster-critical
  readinessGates: [{ conditionType: example.com/ready }]
  securityContext: { runAsGroup: 1, fsGroup: 2, supplementalGroups: [3], fsGroupChangePolicy: Always }
  nodeSelector: { disk: ssd }
  tolerations:
    - { key: dedicated, operator: Equal, value: web, effect: NoExecute, tolerationSeconds: 60 }
  affinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms: [{ matchExpressions: [{ key: zone, operator: In, values: [a] }] }]
      preferredDuringSchedulingIgnoredDuringExecution:
        - { weight: 100, preference: { matchExpressions: [{ key: fast, operator: Exists }] } }
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 1
          podAffinityTerm: { topologyKey: zone, labelSelector: { matchLabels: { app: web } } }
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: zone
      whenUnsatisfiable: DoNotSchedule
      labelSelector: { matchLabels: { app: web } }
---
apiVersion: v1
kind: Pod
metadata:
  name: gated
  labels: { version: one }
spec:
  schedulingGates: [{ name: example.com/quota }]
  nodeSelector: { disk: ssd }
  resources: { limits: { cpu: "2", memory: 1Gi } }
  containers: [{ name: web, image: nginx }]
  topologySpreadConstraints:
    - {
        maxSkew: 1,
        topologyKey: zone,
        whenUnsatisfiable: ScheduleAnyway,
        labelSelector: {},
        matchLabelKeys: [version],
      }
---
apiVersion: v1
kind: Pod
metadata: { name: bound }
spec:
  nodeName: node-1
  containers: [{ name: web, image: nginx, resources: { limits: { cpu: "1", memory: 1Gi } } }]
---
apiVersion: v1
kind: PodTemplate
metadata: { name: web }
template:
  metadata: { labels: { app: web }, annotations: { note: text } }
  spec:
    serviceAccount: web
    containers: [{ name: web, image: nginx, resources: { limits: { cpu: "1" } } }]
