import { responseText, scopesOf, serverLabel, soaKind } from "./name-server.ts";
import { error, passed, skipped, warning, type Check, type Result } from "./results.ts";
import type { NameServer, ZoneProbe, ZoneTarget } from "./probe-zone.ts";

const checks = ["name-servers", "udp", "tcp"] as const;

/** The checks `name-servers`, `udp` and `tcp`: whether each address answers for the zone over both transports. */
export function checkNameServers({ target, nameServers }: ZoneProbe): readonly Result[] {
  if (nameServers.length === 0)
    return skipped(checks, "no name server was found", {
      object: target.zone,
      causedBy: ["delegation", "name-servers"],
    });
  return nameServers.flatMap((server) => checkServer(server, target));
}

function checkServer(server: NameServer, target: ZoneTarget): readonly Result[] {
  const { zone, members } = target;
  const { responses, endpoint, name } = server;
  if (responses === undefined)
    return skipped(["glue", ...checks], "this machine cannot reach its name servers' IPv6 addresses", {
      object: zone,
    });
  const object = serverLabel(server);
  const about = { object, scopes: scopesOf(target, name ?? object) };
  const reported = members.find(({ nameServer }) => nameServer === name)?.addresses ?? [];
  const isStale = reported.length > 0 && !reported.includes(endpoint.address);
  const causedBy: readonly Check[] = [isStale ? "glue" : "operator"];
  const [udp, tcp] = [soaKind(responses.udp, zone), soaKind(responses.tcp, zone)];
  const staleGlueHint =
    reported.length > 0
      ? ""
      : " If the address is no longer a cluster's, correct the glue in the parent zone.";
  if (udp === "unreachable" && tcp === "unreachable") {
    return [
      error("name-servers", {
        ...about,
        causedBy,
        message: "no response over UDP or TCP",
        remedy: `Check the cluster's DNS Pods, their Service and the firewall.${staleGlueHint}`,
      }),
      ...skipped(["udp", "tcp"], "the server is unreachable", { ...about, causedBy: ["name-servers"] }),
    ];
  }
  const lame = (["udp", "tcp"] as const).find((each) => soaKind(responses[each], zone) === "lame");
  const allowRemedy = (protocol: string): string =>
    `Allow ${protocol} port ${endpoint.port} in the DNS Service, its load balancer and the firewall; see docs/expose-dns.md.`;
  return [
    lame === undefined
      ? passed("name-servers")
      : error("name-servers", {
          ...about,
          causedBy,
          message: `lame delegation: it returned ${responseText(responses[lame])} for ${zone} over ${lame.toUpperCase()}`,
          remedy: `Add the zone to that cluster's k8gb.dnsZones, and check that its Pods are ready.${staleGlueHint}`,
        }),
    udp === "unreachable"
      ? error("udp", {
          ...about,
          message: "responds over TCP but not over UDP, which resolvers use first",
          remedy: allowRemedy("UDP"),
        })
      : passed("udp"),
    tcp !== "unreachable"
      ? passed("tcp")
      : // k8gb is often exposed by a UDP-only load balancer, and its peers never use TCP.
        (udp === "k8gb" ? warning : error)("tcp", {
          ...about,
          message: `responds over UDP but not over TCP, which ${udp === "k8gb" ? "large answers" : "zone transfers and truncated answers"} need`,
          remedy: allowRemedy("TCP"),
        }),
  ];
}
