import type { ReactNode } from "react";

/** The API server's resourceVersion for the version shown above it. The Kubernetes term is not translated. */
export function ResourceVersion({ of }: { readonly of: string }): ReactNode {
  if (of === "") return undefined;
  return (
    <p className="resource-version" lang="en">
      resourceVersion {of}
    </p>
  );
}
