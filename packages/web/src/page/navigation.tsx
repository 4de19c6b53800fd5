import type { ReactNode } from "react";

const pages = { Fleet: "./#/", Hosts: "./#/hosts", "Informer lab": "lab" } as const;

/** Links to the console's pages, which are in English only. */
export function Navigation({ current }: { readonly current: keyof typeof pages | undefined }): ReactNode {
  return (
    <nav className="navigation" aria-label="Console" lang="en">
      <strong>Meridian</strong>
      {Object.entries(pages).map(([name, href]) => (
        <a key={name} href={href} aria-current={name === current ? "page" : undefined}>
          {name}
        </a>
      ))}
    </nav>
  );
}
