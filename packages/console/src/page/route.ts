import { useMemo, useSyncExternalStore } from "react";

/** The current view, from a URL such as `/#/hosts?q=shop`. The server never sees the fragment. */
export interface Route {
  readonly path: string;
  readonly params: URLSearchParams;
}

function subscribe(listener: () => void): () => void {
  addEventListener("hashchange", listener);
  return () => removeEventListener("hashchange", listener);
}

export function useRoute(): Route {
  const hash = useSyncExternalStore(subscribe, () => location.hash);
  return useMemo(() => {
    const [path = "", ...query] = hash.slice(1).split("?");
    return { path: path || "/", params: new URLSearchParams(query.join("?")) };
  }, [hash]);
}

/** Sets or, if `value` is empty, removes a parameter of the current view, without a new history entry. */
export function setParam({ params, path }: Route, name: string, value: string): void {
  const next = new URLSearchParams(params);
  if (value === "") next.delete(name);
  else next.set(name, value);
  history.replaceState(null, "", `#${path}${next.size === 0 ? "" : "?"}${next}`);
  dispatchEvent(new HashChangeEvent("hashchange"));
}

export const hostUrl = (host: string): string => `#/host?${new URLSearchParams({ name: host })}`;
