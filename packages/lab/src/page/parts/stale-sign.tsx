import type { ReactNode } from "react";

/** A decorative icon for stale data. It is always accompanied by text. */
export function StaleSign(): ReactNode {
  return (
    <span className="stale-sign" aria-hidden="true">
      ▲
    </span>
  );
}
