import { listed } from "../text/phrases.ts";
import type { Difference } from "./difference.ts";

/** The same words for conditions, logs and commands. @param hosts such as "app.example.com" or "3 hosts" */
export function describeDifference(
  { cause, clusters, geoTag = "", about = [], server }: Difference,
  hosts: string,
): { readonly message: string; readonly remedy: string } {
  const differ = `${listed(clusters)} give different answers for ${hosts}`;
  const others = listed(about);
  const source = `the DNS server ${about.length === 0 ? "" : `of ${others} `}at ${server}`;
  const createGslb = `Create the Gslb in ${geoTag}, or give all clusters the same peer key so that they answer for each other's hosts. If the Gslb exists or the key is shared, meridian status there shows why the host is not served.`;
  switch (cause) {
    case "NXDomain":
      return {
        message: `${geoTag} answers NXDOMAIN for ${hosts}: it serves no Gslb for the name`,
        remedy: createGslb,
      };
    case "GslbMissing":
      return { message: `${differ}: ${geoTag} serves no Gslb for the name`, remedy: createGslb };
    case "PeersDiffer":
      return {
        message: `${differ}: ${geoTag} cannot reach ${others}`,
        remedy: `Restore the network path from ${geoTag} to the DNS port of ${others}.`,
      };
    case "DrainsDiffer":
      return {
        message: `${differ}: ${geoTag} does not honour the drain of ${others}`,
        remedy: `Store the drain in the drained cluster itself, or give all clusters the same peer key.`,
      };
    case "PoliciesDiffer":
      return {
        message: `${differ}: their policies differ`,
        remedy:
          "Apply the same spec.strategy and meridian/ annotations in every cluster. If they are the same already, upgrade the older clusters.",
      };
    case "DuplicateGeoTag":
      return {
        message: `two clusters have the geo tag ${geoTag}: ${source} also has it`,
        remedy: "Give each cluster its own CLUSTER_GEO_TAG.",
      };
    case "WrongGeoTag":
      return {
        message: `${source} has the geo tag ${geoTag}`,
        remedy: `Correct that cluster's CLUSTER_GEO_TAG, or the address of ${others} in the parent zone or in MERIDIAN_PEERS.`,
      };
    case "Unexplained":
    default:
      return {
        message: differ,
        remedy: "Run meridian explain with the host and each --context, and compare the clusters' reasons.",
      };
  }
}
