import { hostStates, percent, type Cluster, type HostRow } from "@meridian/gslb/diagnosis";
import { ownField } from "@meridian/gslb/internal";
import {
  createColumnHelper,
  createSortedRowModel,
  rowSortingFeature,
  sortFn_basic,
  tableFeatures,
  useTable,
} from "@tanstack/react-table";
import { useVirtualizer } from "@tanstack/react-virtual";
import { useEffect, useMemo, useRef, type CSSProperties, type ReactNode } from "react";
import { hostUrl } from "../route.ts";
import { hostLabels, roleLabel, Status } from "../status.tsx";

/** Must match the height of `.hosts tr`. */
const rowHeight = 36;
const features = tableFeatures({ rowSortingFeature, sortedRowModel: createSortedRowModel() });
const column = createColumnHelper<typeof features, HostRow>();
const directions = { asc: "ascending", desc: "descending" } as const;

function columnsOf(clusters: readonly Cluster[]) {
  return column.columns([
    column.accessor("host", {
      header: "Host",
      cell: ({ row: { original: row } }) => (
        <a href={hostUrl(row.host)} title={row.host}>
          {row.host}
        </a>
      ),
    }),
    column.accessor((row) => hostStates.indexOf(row.state), {
      id: "state",
      header: "State",
      cell: ({ row: { original: row } }) => (
        <Status of={row.stale ? ["unknown", "Stale"] : hostLabels[row.state]} />
      ),
    }),
    ...clusters.map(({ name, state }) =>
      column.accessor((row) => ownField(row.shares, name) ?? 0, {
        id: `cluster ${name}`,
        header: state === "stale" ? `${name} (stale)` : name,
        cell({ getValue, row: { original: row } }) {
          const role = ownField(row.roles, name) ?? "unknown";
          const [tone, text] = roleLabel(role, row.state);
          const share = getValue() > 0 ? percent(getValue()) : "";
          // On a phone, a status that is directly in a cell shrinks to its symbol.
          return role === "serving" && share ? (
            <span>
              <Status of={[tone, share]} />
            </span>
          ) : (
            <Status of={[tone, `${text} ${share}`]} />
          );
        },
      }),
    ),
    column.accessor("strategy", { header: "Strategy" }),
    column.accessor((row) => row.note ?? "", {
      id: "note",
      header: "Note",
      cell: ({ getValue }) => <span title={getValue()}>{getValue()}</span>,
    }),
  ]);
}

export interface HostsTableProps {
  readonly rows: HostRow[];
  readonly clusters: readonly Cluster[];
  /** The table scrolls to the top when this changes. */
  readonly filter: string;
}

const defaultColumn = { sortFn: sortFn_basic };

/** A sortable table that renders only the rows in view. */
export function HostsTable({ clusters, filter, rows: data }: HostsTableProps): ReactNode {
  // The cells are components, so new columns would remount the links and take the focus from them.
  const columns = useMemo(
    () => columnsOf(clusters),
    [clusters.map(({ name, state }) => `${name} ${state}`).join()],
  );
  const table = useTable({ features, columns, data, defaultColumn, getRowId: (row) => row.host });
  const { rows } = table.getRowModel();
  const hostLength = useMemo(() => data.reduce((most, { host }) => Math.max(most, host.length), 0), [data]);
  const scroller = useRef<HTMLDivElement>(null);
  const virtualizer = useVirtualizer({
    count: rows.length,
    getScrollElement: () => scroller.current,
    estimateSize: () => rowHeight,
    overscan: 10,
  });
  useEffect(() => {
    scroller.current?.scrollTo({ top: 0 });
  }, [filter]);
  const items = virtualizer.getVirtualItems();
  const spacer = (height: number): ReactNode => height > 0 && <tr aria-hidden="true" style={{ height }} />;

  return (
    <div
      className="hosts scroll"
      ref={scroller}
      tabIndex={0}
      role="group"
      aria-label="Hosts by cluster"
      style={{ "--host-length": hostLength } as CSSProperties}
    >
      <table aria-rowcount={rows.length + 1}>
        <thead>
          <tr aria-rowindex={1}>
            {table.getFlatHeaders().map((header) => {
              const sorted = header.column.getIsSorted();
              return (
                <th
                  key={header.id}
                  scope="col"
                  data-column={header.id}
                  aria-sort={sorted ? directions[sorted] : undefined}
                >
                  <button type="button" onClick={header.column.getToggleSortingHandler()}>
                    <table.FlexRender header={header} />
                  </button>
                </th>
              );
            })}
          </tr>
        </thead>
        <tbody>
          {spacer(items[0]?.start ?? 0)}
          {items.map(({ index }) => (
            <tr key={rows[index]!.id} aria-rowindex={index + 2}>
              {rows[index]!.getAllCells().map((cell) => (
                <td key={cell.id}>
                  <table.FlexRender cell={cell} />
                </td>
              ))}
            </tr>
          ))}
          {spacer(virtualizer.getTotalSize() - (items.at(-1)?.end ?? 0))}
        </tbody>
      </table>
    </div>
  );
}
