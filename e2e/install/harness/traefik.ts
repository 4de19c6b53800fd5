import type { PublishedDefinitions } from "../../harness/published-definitions.ts";
import type { Cluster } from "./cluster.ts";
import { baseImage, programFile } from "./image-store.ts";

/**
 * Deploys Traefik behind the load balancer, with the ports and the label of its chart. It serves every Ingress, and
 * writes that address into their statuses.
 *
 * @param definitions makes it serve the Gateway API and IngressRoutes too
 */
export async function deployTraefik(cluster: Cluster, definitions?: PublishedDefinitions): Promise<void> {
  const providers =
    definitions === undefined
      ? []
      : [
          "kubernetesCRD",
          "kubernetesGateway.statusAddress.service.name=traefik",
          "kubernetesGateway.statusAddress.service.namespace=ingress",
        ];
  if (definitions !== undefined) {
    const files = [...definitions.gatewayApi, definitions.traefik].map((file) => `-f ${file}`).join(" ");
    await cluster.sh(
      `kubectl apply --server-side ${files}; kubectl wait --for=condition=Established ${files}`,
    );
  }
  const manifests = `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: traefik }
rules:
  - apiGroups: ["", discovery.k8s.io, networking.k8s.io]
    resources: [services, secrets, configmaps, namespaces, nodes, endpointslices, ingresses, ingressclasses]
    verbs: [get, list, watch]
  - { apiGroups: [gateway.networking.k8s.io, traefik.io], resources: ["*"], verbs: [get, list, watch, update] }
  - { apiGroups: [networking.k8s.io], resources: [ingresses/status], verbs: [update] }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: traefik }
spec:
  selector: { matchLabels: { app: traefik } }
  template:
    metadata: { labels: { app: traefik } }
    spec:
      serviceAccountName: traefik
      enableServiceLinks: false
      containers:
        - name: traefik
          image: ${baseImage}
          command:
            - /traefik
            - --global.checkNewVersion=false
            - --global.sendAnonymousUsage=false
            - --entryPoints.web.address=:8000
            - --providers.kubernetesIngress.ingressEndpoint.publishedService=ingress/traefik
${providers.map((flag) => `            - --providers.${flag}`).join("\n")}
          ports: [{ name: web, containerPort: 8000 }]
          resources: { requests: { cpu: 100m } }
          volumeMounts: [{ name: program, mountPath: /traefik, readOnly: true }]
      volumes: [{ name: program, hostPath: { path: "${await programFile("traefik")}" } }]
---
apiVersion: v1
kind: Service
metadata: { name: traefik, labels: { app.kubernetes.io/name: traefik } }
spec: { type: LoadBalancer, selector: { app: traefik }, ports: [{ name: web, port: 80, targetPort: web }] }`;
  await cluster.sh(
    `kubectl create namespace ingress
     kubectl -n ingress create serviceaccount traefik
     kubectl create clusterrolebinding traefik --clusterrole=traefik --serviceaccount=ingress:traefik
     kubectl -n ingress create -f -`,
    manifests,
  );
}
