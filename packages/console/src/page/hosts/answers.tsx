import { listed, percent, type HostDetail } from "@meridian/gslb/diagnosis";
import { ownField } from "@meridian/gslb/internal";
import type { ReactNode } from "react";
import { Panel } from "../panel.tsx";

/** A few words on where a host's traffic goes. */
export function shortHeadline({ groups, row }: HostDetail): string {
  if (row?.stale) return "The current answer is unknown";
  if (row?.state === "down") return row.noRecords ? "No cluster has records" : "No cluster is healthy";
  if (row?.state === "split")
    return groups.length > 1 ? `${groups.length} different answers` : "The clusters answer differently";
  const names = Object.keys(row?.shares ?? {}).sort();
  return names.length === 0 ? "Answered from unidentified clusters" : `Answered from ${listed(names)}`;
}

/** One row for each group of DNS servers that give the same answer, leading to the clusters and addresses in it. */
export function Answers({ clusters, groups, row }: HostDetail): ReactNode {
  const isSplit = row?.state === "split";
  const lacking = (row?.differences ?? []).flatMap(({ cause, geoTag }) =>
    cause === "NXDomain" || cause === "GslbMissing" ? (geoTag ?? []) : [],
  );
  const addressesOf = (name: string): readonly string[] =>
    clusters.flatMap(({ cluster, explanation }) => [
      ...(cluster === name && explanation?.local
        ? [...explanation.local.targets.A, ...explanation.local.targets.AAAA]
        : []),
      ...(explanation?.peers.find(({ geoTag }) => geoTag === name)?.views.flatMap(({ targets }) => targets) ??
        []),
    ]);
  return (
    <Panel title="Who answers what">
      <ul className="answers" data-split={isSplit}>
        {groups.map(({ clusters: servers, picked, targets, alias }) => {
          const all = [...targets.A, ...targets.AAAA];
          const owned = picked.map((name) => ({
            name,
            addresses: all.filter((each) => addressesOf(name).includes(each)),
          }));
          const rest = all.filter((each) => !owned.some(({ addresses }) => addresses.includes(each)));
          return (
            <Row key={servers.join()} servers={servers}>
              {owned.map(({ addresses, name }) => (
                <div key={name} data-series={clusters.findIndex(({ cluster }) => cluster === name) % 6}>
                  <strong>{name}</strong> {!isSplit && percent(ownField(row?.shares, name) ?? 0)}
                  <p className="note">{addresses.join(", ")}</p>
                </div>
              ))}
              {rest.length > 0 && (
                <div data-series="none">
                  <strong>Other addresses</strong>
                  <p className="note">{rest.join(", ")}</p>
                </div>
              )}
              {all.length === 0 && (
                <div>
                  <strong>{alias === undefined ? "No addresses" : `CNAME ${alias}`}</strong>
                </div>
              )}
            </Row>
          );
        })}
        {lacking.length > 0 && (
          <Row servers={lacking}>
            <div>
              <strong>No such host</strong>
            </div>
          </Row>
        )}
      </ul>
    </Panel>
  );
}

function Row({
  children,
  servers,
}: {
  readonly servers: readonly string[];
  readonly children: ReactNode;
}): ReactNode {
  return (
    <li>
      <div className="servers">
        <p className="note">DNS in</p>
        <strong>{servers.join(", ")}</strong>
      </div>
      <span role="img" aria-label="answers with">
        →
      </span>
      <div className="targets">{children}</div>
    </li>
  );
}
