const times = <T>(length: number, make: (index: number) => T): T[] =>
  Array.from({ length }, (_, index) => make(index));
const ingressType = { apiVersion: "networking.k8s.io/v1", kind: "Ingress" };
const host = (label: string): string => `${label}.cloud.example.com`;
const paths = (backends: readonly object[]): object => ({
  http: { paths: backends.map((backend) => ({ path: "/", pathType: "Prefix", backend })) },
});

function ingress(name: string, rules: readonly object[], annotations: object = {}): object {
  return { ...ingressType, metadata: { name, annotations }, spec: { rules } };
}

function gslb(name: string, type = "roundRobin", annotations: object = {}): object {
  const spec = { resourceRef: { ...ingressType, name }, strategy: { type } };
  return { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata: { name, annotations }, spec };
}

function records(name: string, endpoints: readonly object[]): object {
  const metadata = { name, labels: { "k8gb.io/dnstype": "local" } };
  return { apiVersion: "externaldns.k8s.io/v1alpha1", kind: "DNSEndpoint", metadata, spec: { endpoints } };
}

/** Objects that an API server accepts, and whose parts multiply each other or expand when parsed. */
export const amplifyingObjects: Readonly<Record<string, readonly object[]>> = {
  backends: [
    ingress("backends", [
      paths(times(900, (index) => ({ resource: { kind: "Bucket", name: `b${index}`.padEnd(900, "x") } }))),
      ...times(60, (index) => ({ host: host(`h${index}`) })),
    ]),
    gslb("backends"),
  ],
  actions: [
    ingress(
      "actions",
      [
        ...times(55, () => paths([{ service: { name: "a", port: { name: "use-annotation" } } }])),
        { host: host("actions") },
      ],
      {
        "alb.ingress.kubernetes.io/actions.a": JSON.stringify({
          type: "forward",
          forwardConfig: { targetGroups: times(85_000, () => ({})) },
        }),
      },
    ),
    gslb("actions"),
  ],
  annotations: [
    ingress("annotations", [{ host: host("annotations") }], {
      "k8gb.io/strategy": "roundRobin",
      ...Object.fromEntries(times(15_000, (index) => [`meridian/${index.toString(36)}`, ""])),
    }),
  ],
  labels: [
    records(
      "labels",
      times(3_000, (index) => ({
        dnsName: host("labels"),
        recordType: "A",
        targets: ["192.0.2.3"],
        labels: { [`failing-${index}`]: "" },
      })),
    ),
    ingress("labels", [{ host: host("labels") }]),
    gslb("labels", "invalid", { "meridian/health-check": "http" }),
  ],
  bitmaps: [
    records("bitmaps", [
      {
        dnsName: host("bitmaps"),
        recordType: "NXT",
        targets: times(8_000, (index) => `${index}. TYPE65535`),
      },
    ]),
  ],
  text: [
    records("text", [
      { dnsName: host("_acme-challenge.text"), recordType: "TXT", targets: [`"${"é".repeat(400_000)}"`] },
      { dnsName: host("text"), recordType: "HTTPS", targets: [`1 . alpn=${",".repeat(390_000)}`] },
      { dnsName: host(`localtargets-${"a".repeat(70)}`), recordType: "A", targets: ["192.0.2.3"] },
    ]),
  ],
};
