import { useState, type ReactNode } from "react";
import { call, type Outcome } from "../data/api.ts";
import { Input, Select, submitting } from "../field.tsx";
import { time } from "../format.ts";
import { ErrorNotice, Panel, RowHeader, Table } from "../panel.tsx";
import { Status } from "../status.tsx";

/** Sends a real query for a host to the DNS server of every cluster. */
export function QueryBox({ host }: { readonly host: string }): ReactNode {
  const [result, setResult] = useState<Outcome<"POST api/query"> & { readonly caption?: string }>({});
  const [busy, setBusy] = useState(false);
  const query = submitting(async (field) => {
    if (busy) return;
    setBusy(true);
    const [subnet, type] = [field("subnet"), field("type") as "A" | "AAAA"];
    const outcome = await call("POST api/query", { host, type, ...(subnet && { subnet }) });
    setResult({
      ...outcome,
      caption: `${type} records${subnet && ` for ${subnet}`}, queried at ${time(Date.now())}`,
    });
    setBusy(false);
  });
  const hasScope = result.data?.answers.some(({ scope }) => scope !== undefined);
  return (
    <Panel title="Query">
      <form className="row" onSubmit={query}>
        <Input label="Client subnet (optional)" name="subnet" placeholder="For example, 10.2.0.0/24" />
        <Select label="Type" name="type" options={["A", "AAAA"]} />
        <button className="button" data-busy={busy}>
          Query
        </button>
      </form>
      <ErrorNotice>{result.error}</ErrorNotice>
      <p className="note" role="status">
        {result.data === undefined
          ? "Queries each cluster's DNS server from the console's machine."
          : result.caption}
      </p>
      {result.data !== undefined && (
        <Table label="Responses" columns={["Server", "Response", "TTL", ...(hasScope ? ["Scope"] : [])]}>
          {result.data.answers.map(({ addresses, cluster, outcome, scope, server, ttl }) => (
            <tr key={`${cluster} ${server}`}>
              <RowHeader>
                {cluster} <p className="note">{server}</p>
              </RowHeader>
              <td className="wrap">
                {addresses.length > 0 ? (
                  <code>{addresses.join(" ")}</code>
                ) : (
                  <Status of={["warning", outcome]} />
                )}
              </td>
              <td>{ttl !== undefined && `${ttl} s`}</td>
              {hasScope && <td>{scope !== undefined && `/${scope}`}</td>}
            </tr>
          ))}
        </Table>
      )}
      {hasScope && (
        <p className="note">
          Resolvers reuse an answer for all clients within its scope; /0 means for every client.
        </p>
      )}
    </Panel>
  );
}
