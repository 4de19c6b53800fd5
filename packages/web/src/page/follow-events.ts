const retryMs = 1_000;
/** A stream that is idle for this long may be dead. */
const idleTimeoutMs = 15_000;

export interface FollowOptions<Events> {
  /** The URL of the next connection. `lastId` is empty until an event with an ID has arrived. */
  readonly url: (lastId: string) => string;
  /** Default: `JSON.parse`. */
  readonly parse?: (json: string) => unknown;
  readonly on: { readonly [Name in keyof Events]: (data: Events[Name]) => void };
  /** Called whenever a connection ends. The stream then reconnects automatically. */
  readonly onLost: (cause: "error" | "idle" | "hidden") => void;
}

/**
 * Follows server-sent events with JSON data until the returned function is called. The stream is closed while the page
 * is hidden: a browser opens at most six connections to a server, so a seventh tab could otherwise not load.
 */
export function followEvents<Events>({
  on,
  onLost,
  parse = JSON.parse,
  url,
}: FollowOptions<Events>): () => void {
  let source: EventSource | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let lastId = "";

  const close = (): void => {
    clearTimeout(timer);
    source?.close();
  };
  const lose = (cause: "error" | "idle" | "hidden"): void => {
    close();
    onLost(cause);
    // An EventSource would reconnect by itself, but not after an HTTP error.
    if (cause !== "hidden") timer = setTimeout(open, retryMs);
  };
  const resetIdleTimer = (): void => {
    clearTimeout(timer);
    timer = setTimeout(() => lose("idle"), idleTimeoutMs);
  };
  const open = (): void => {
    close();
    source = new EventSource(url(lastId));
    resetIdleTimer();
    source.addEventListener("error", () => lose("error"));
    for (const name of Object.keys(on) as (keyof Events & string)[]) {
      source.addEventListener(name, (event: MessageEvent<string>) => {
        resetIdleTimer();
        lastId = event.lastEventId || lastId;
        on[name](parse(event.data) as Events[typeof name]);
      });
    }
  };
  const onVisibilityChange = (): void => (document.hidden ? lose("hidden") : open());

  onVisibilityChange();
  document.addEventListener("visibilitychange", onVisibilityChange);
  return () => {
    document.removeEventListener("visibilitychange", onVisibilityChange);
    close();
  };
}
