import type { WatchResponse } from "./messages.ts";

/** Regroups the fragments of watch responses, so that each revision is applied as a whole. */
export class RevisionAssembler {
  /** The events of the last revision of the previous fragment, which may have more. */
  #held: WatchResponse["events"] = [];

  /** Returns the response with only complete revisions, or `undefined` if a fragment completes none. */
  complete(response: WatchResponse): WatchResponse | undefined {
    const all = [...this.#held, ...response.events];
    const open = response.fragment ? all.at(-1)?.kv.modRevision : undefined;
    this.#held = all.filter(({ kv }) => kv.modRevision === open);
    const events = all.filter(({ kv }) => kv.modRevision !== open);
    return response.fragment && events.length === 0 ? undefined : { ...response, events };
  }
}
