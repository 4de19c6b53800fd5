import { percent } from "@meridian/gslb/diagnosis";
import type { ReactNode } from "react";

/** A fraction from 0 to 1, as a number and a bar. */
export function ShareBar({ share }: { readonly share: number }): ReactNode {
  return (
    <span className="share">
      <span>{percent(share)}</span>
      <svg aria-hidden="true">
        <rect width={`${share * 100}%`} height="100%" />
      </svg>
    </span>
  );
}
