import { compareRows, counted, hostStates, type Fleet, type HostRow } from "@meridian/gslb/diagnosis";
import { useDeferredValue, useMemo, type ReactNode } from "react";
import { Input, Select } from "../field.tsx";
import { number } from "../format.ts";
import { setParam, type Route } from "../route.ts";
import { hostLabels } from "../status.tsx";
import { HostsTable } from "./hosts-table.tsx";

export interface HostsViewProps {
  readonly fleet: Fleet;
  readonly rows: ReadonlyMap<string, HostRow>;
  readonly route: Route;
}

/** All hosts, problems first. The filters are kept in the URL. */
export function HostsView({ fleet, route, rows: latest }: HostsViewProps): ReactNode {
  const [search, state] = [route.params.get("q") ?? "", route.params.get("state") ?? ""];
  // Deferred, so that typing is not held up by a large table.
  const rows = useDeferredValue(latest);
  const deferredSearch = useDeferredValue(search);
  const sorted = useMemo(() => [...rows.values()].toSorted(compareRows), [rows]);
  const found = useMemo(() => {
    const words = deferredSearch.toLowerCase().split(/\s+/);
    return sorted.filter((row) => {
      const text = `${row.host} ${row.strategy} ${row.note ?? ""}`.toLowerCase();
      return (state === "" || row.state === state) && words.every((word) => text.includes(word));
    });
  }, [sorted, state, deferredSearch]);
  const states = hostStates.map(
    (each) => [each, `${hostLabels[each][1]} (${number(fleet.hosts[each])})`] as const,
  );

  return (
    <>
      <div className="key">
        <h1>Hosts</h1>
        <p className="note">
          Problems come first. Percentages are each cluster's share of a host's DNS answers.
        </p>
      </div>
      <div className="row" role="search">
        <Input
          label="Search"
          type="search"
          placeholder="Host, strategy or note"
          value={search}
          onChange={(event) => setParam(route, "q", event.target.value)}
        />
        <Select
          label="State"
          options={[["", "All"], ...states]}
          value={state}
          onChange={(event) => setParam(route, "state", event.target.value)}
        />
        <p className="note total" role="status">
          {found.length < rows.size && `${number(found.length)} of `}
          {counted(rows.size, "host")}
        </p>
      </div>
      {found.length > 0 ? (
        <HostsTable rows={found} clusters={fleet.clusters} filter={`${state} ${deferredSearch}`} />
      ) : rows.size > 0 ? (
        <p className="card">
          <span>
            No host matches. <a href="#/hosts">Show all hosts.</a>
          </span>
        </p>
      ) : (
        <p className="card">
          <span>
            No hosts. Create a Gslb, or check the <a href="#/">fleet</a> for clusters that cannot be read.
          </span>
        </p>
      )}
    </>
  );
}
