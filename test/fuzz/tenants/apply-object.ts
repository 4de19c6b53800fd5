import type { KubeClient } from "@meridian/controller";
import { dnsEndpointType, gslbType } from "@meridian/gslb";
import { endpointSliceType, ingressType, isNotFound, serviceType, type ResourceType } from "@meridian/kube";
import { addressesOf, namesOf, type App, type TenantObject } from "./tenant-model.ts";

/** Creates, updates or deletes an object. `undefined` deletes it. */
type Write = (type: ResourceType, name: string, fields: Fields | undefined) => Promise<void>;
type Fields = { readonly metadata?: object } & Readonly<Record<string, unknown>>;

/** Keeps an Ingress below the API server's limit. */
const pathBytesMax = 900_000;

/** Makes the API server's objects match the model. Those that match already are not changed. */
export async function applyObject(client: KubeClient, object: TenantObject): Promise<void> {
  const write = writerFor(client, object.namespace);
  if (object.kind === "app") return applyApp(client, write, object);
  const { kind, name, size } = object;
  if (size === 0) return write(kind === "records" ? dnsEndpointType : ingressType, name, undefined);
  if (kind === "unused") {
    const annotations = { padding: "x".repeat(size * 1_000) };
    return write(ingressType, name, { metadata: { annotations }, spec: { defaultBackend: backend(name) } });
  }
  const endpoints = namesOf(object, size).map((dnsName) => ({
    dnsName,
    recordType: "A",
    targets: ["192.0.2.9"],
  }));
  return write(dnsEndpointType, name, {
    metadata: { labels: { "k8gb.io/dnstype": "local" } },
    spec: { endpoints },
  });
}

async function applyApp(client: KubeClient, write: Write, app: App): Promise<void> {
  const { namespace, name } = app;
  for (const [service, ready, externalIPs] of [
    [name, app.isBackendReady, undefined],
    [`${name}-proxy`, app.isProxyReady, addressesOf(app)],
  ] as const) {
    await write(serviceType, service, {
      spec: { ports: [{ port: 80 }], selector: { app: service }, externalIPs },
    });
    await write(endpointSliceType, service, {
      metadata: { labels: { "kubernetes.io/service-name": service } },
      addressType: "IPv4",
      endpoints: [{ addresses: ["10.244.0.1"], conditions: { ready } }],
    });
  }
  await write(ingressType, name, { spec: { rules: rulesOf(app) } });
  const status = { loadBalancer: { ingress: addressesOf(app).map((ip) => ({ ip })) } };
  await client.updateStatus(ingressType, { ...(await client.get(ingressType, { namespace, name })), status });
  const resourceRef = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name };
  await write(
    gslbType,
    name,
    app.hasGslb ? { spec: { resourceRef, strategy: { type: "roundRobin" } } } : undefined,
  );
}

/** Only the first Service of each host exists. */
function rulesOf(app: App): readonly object[] {
  const padding = "x".repeat(Math.min(app.pathLength, Math.floor(pathBytesMax / app.hosts / app.services)));
  const paths = Array.from({ length: app.services }, (_, index) => ({
    path: `/${index}${padding}`,
    pathType: "Prefix",
    backend: backend(index === 0 ? app.name : `missing${index}`),
  }));
  return namesOf(app, app.hosts).map((host) => ({ host, http: { paths } }));
}

function backend(name: string): object {
  return { service: { name, port: { number: 80 } } };
}

function writerFor(client: KubeClient, namespace: string): Write {
  return async (type, name, fields) => {
    if (fields === undefined) {
      await client.delete(type, { namespace, name }).catch((error: unknown) => {
        if (!isNotFound(error)) throw error;
      });
      return;
    }
    const apiVersion = type.group === "" ? type.version : `${type.group}/${type.version}`;
    const metadata = { ...fields.metadata, namespace, name };
    await client.apply(
      type,
      { ...fields, apiVersion, kind: type.kind, metadata },
      { fieldManager: "tenant" },
    );
  };
}
