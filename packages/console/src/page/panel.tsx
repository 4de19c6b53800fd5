import { useId, type ReactNode } from "react";

export function Panel({
  action,
  children,
  title,
}: {
  readonly title: string;
  /** Shown beside the title. */
  readonly action?: ReactNode;
  readonly children: ReactNode;
}): ReactNode {
  const id = useId();
  return (
    <section className="card" aria-labelledby={id}>
      {action === undefined ? (
        <h2 id={id}>{title}</h2>
      ) : (
        <div className="spread">
          <h2 id={id}>{title}</h2>
          {action}
        </div>
      )}
      {children}
    </section>
  );
}

/** A table that scrolls sideways, also by keyboard, if the screen is too narrow. */
export function Table(props: {
  readonly label: string;
  readonly columns: readonly string[];
  readonly children: ReactNode;
}): ReactNode {
  return (
    <div className="scroll" tabIndex={0} role="group" aria-label={props.label}>
      <table>
        <thead>
          <tr>
            {props.columns.map((column, index) => (
              <th key={index} scope="col">
                {column}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{props.children}</tbody>
      </table>
    </div>
  );
}

/** The heading of a cluster's row. Only a long name wraps. */
export function RowHeader({ children }: { readonly children: ReactNode }): ReactNode {
  return (
    <th scope="row">
      <div className="row-name">{children}</div>
    </th>
  );
}

export function ErrorNotice({ children }: { readonly children: string | undefined }): ReactNode {
  return (
    children !== undefined && (
      <p className="notice notice-bad" role="alert">
        {children}
      </p>
    )
  );
}
