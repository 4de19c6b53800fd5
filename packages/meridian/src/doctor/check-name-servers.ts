import { responseText, serverLabel, soaKind } from "./name-server.ts";
import { error, passed, skipped, warning, type Result } from "./results.ts";
import type { NameServer, ZoneProbe } from "./probe-zone.ts";

const checks = ["name-servers", "udp", "tcp"] as const;

/** The checks `name-servers`, `udp` and `tcp`: whether each address answers for the zone over both transports. */
export function checkNameServers({ target, nameServers }: ZoneProbe): readonly Result[] {
  if (nameServers.length === 0)
    return checks.map((check) => skipped(check, "no name server was found", target.zone));
  return nameServers.flatMap((server) => checkServer(server, target.zone));
}

function checkServer(server: NameServer, zone: string): readonly Result[] {
  const object = serverLabel(server);
  const { responses, endpoint } = server;
  if (responses === undefined)
    return checks.map((check) => skipped(check, "this machine has no IPv6 address", object));
  const [udp, tcp] = [soaKind(responses.udp, zone), soaKind(responses.tcp, zone)];
  const staleGlue =
    "If the address is no longer a cluster's, the glue is stale: correct it in the parent zone.";
  if (udp === "unreachable" && tcp === "unreachable") {
    return [
      error("name-servers", {
        object,
        message: "no response over UDP or TCP",
        remedy: `Check the cluster's DNS Pods, their Service and the firewall. ${staleGlue}`,
      }),
      ...(["udp", "tcp"] as const).map((check) => skipped(check, "the server is unreachable", object)),
    ];
  }
  const lame = (["udp", "tcp"] as const).find((transport) => ({ udp, tcp })[transport] === "lame");
  const open = (protocol: string): string =>
    `Allow ${protocol} port ${endpoint.port} in the DNS Service, its load balancer and the firewall; see docs/expose-dns.md.`;
  return [
    lame === undefined
      ? passed("name-servers")
      : error("name-servers", {
          object,
          message: `lame delegation: it returned ${responseText(responses[lame])} for ${zone} over ${lame.toUpperCase()}`,
          remedy: `Add the zone to that cluster's k8gb.dnsZones, and check that its Pods are ready. ${staleGlue}`,
        }),
    udp === "unreachable"
      ? error("udp", {
          object,
          message: "responds over TCP but not over UDP, which resolvers use first",
          remedy: open("UDP"),
        })
      : passed("udp"),
    tcp !== "unreachable"
      ? passed("tcp")
      : // k8gb is often exposed by a UDP-only load balancer, and its peers never use TCP.
        (udp === "k8gb" ? warning : error)("tcp", {
          object,
          message: `responds over UDP but not over TCP, which ${udp === "k8gb" ? "large answers" : "zone transfers and truncated answers"} need`,
          remedy: open("TCP"),
        }),
  ];
}
