import { readingOf, type CollectionClient } from "@meridian/controller";
import type { KubeObject } from "@meridian/kube";

interface FakeEvent {
  readonly type: "MODIFIED" | "DELETED";
  readonly object: KubeObject;
}

/** A fake API server for one collection, with an initial list and a watch. */
export class FakeServer {
  readonly #items: readonly KubeObject[];
  #send: (event: FakeEvent) => void = () => {};

  constructor(...items: readonly KubeObject[]) {
    this.#items = items;
  }

  /** Sends a watch event. */
  send(object: KubeObject, type: "MODIFIED" | "DELETED" = "MODIFIED"): void {
    this.#send({ type, object });
  }

  readonly client: CollectionClient = {
    listRaw: async (_type, _options, onItem) => {
      for (const item of this.#items) onItem(readingOf(item));
      return { resourceVersion: "1" };
    },
    watchRaw: async () => ({
      read: async (onEvent) => {
        const queued: FakeEvent[] = [];
        let wake = (): void => {};
        this.#send = (event) => {
          queued.push(event);
          wake();
        };
        for (;;) {
          for (const { type, object } of queued.splice(0)) onEvent({ type, reading: readingOf(object) });
          await new Promise<void>((resolve) => (wake = resolve));
        }
      },
      close() {},
    }),
  };
}
