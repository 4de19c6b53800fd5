import { useEffect, useEffectEvent, useState } from "react";
import type { ConsoleError, ConsoleRoutes } from "../../console-protocol.ts";
import { parsePrintable } from "./parse-json.ts";

export type ApiRoute = keyof ConsoleRoutes;
export type ApiRequest<R extends ApiRoute> = ConsoleRoutes[R]["request"];

/** A response, or why there is none. */
export interface Outcome<R extends ApiRoute> {
  readonly data?: ConsoleRoutes[R]["response"];
  readonly error?: string;
}

const timeoutMs = 60_000;
/** The minimum interval between two requests of `useLive`. */
const refreshMs = 500;

/** Sends a request to the console's server. Never rejects. */
export async function call<R extends ApiRoute>(route: R, request: ApiRequest<R>): Promise<Outcome<R>> {
  const [method, path] = route.split(" ") as [string, string];
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    const response = await (method === "GET"
      ? fetch(`${path}?${new URLSearchParams(request as Record<string, string>)}`, { signal })
      : fetch(path, {
          method,
          signal,
          headers: { "content-type": "application/json" },
          body: JSON.stringify(request),
        }));
    const text = await response.text();
    if (response.ok) return { data: parsePrintable(text) as ConsoleRoutes[R]["response"] };
    // A wrong token and an oversized body are refused in plain text, before the request reaches the API.
    const isJson = response.headers.get("content-type")?.startsWith("application/json");
    return { error: isJson ? (parsePrintable(text) as ConsoleError).error : text };
  } catch {
    return { error: "The console's server did not respond. Check that it is still running." };
  }
}

/**
 * Repeats a read-only request whenever `revision` changes, one at a time. After an error, the last data stays. Give the
 * component a `key` if its request can change.
 */
export function useLive<R extends ApiRoute>(route: R, request: ApiRequest<R>, revision: number): Outcome<R> {
  const [outcome, setOutcome] = useState<Outcome<R>>({});
  const [loaded, setLoaded] = useState<number>();
  const [busy, setBusy] = useState(false);
  const load = useEffectEvent(async () => {
    setBusy(true);
    setLoaded(revision);
    const next = await call(route, request);
    setOutcome((old) => (next.error === undefined ? next : { ...old, ...next }));
    setTimeout(() => setBusy(false), refreshMs);
  });
  useEffect(() => {
    if (!busy && loaded !== revision) void load();
  }, [busy, loaded, revision]);
  return outcome;
}
