import type { ConfigMap } from "@meridian/kube";
import { KubeClient } from "../client/kube-client.ts";
import { Informer } from "../informer/informer.ts";
import type { InformerOptions } from "../informer/informer.ts";
import { configMaps } from "./informer-harness.ts";
import { json, scriptedWorld } from "./scripted-http.ts";
import type { BodyStep, ScriptedAnswer, ScriptedWorld } from "./scripted-http.ts";

/** An informer on a scripted server, with a handler that records its calls. */
export interface ScriptedInformer extends ScriptedWorld {
  readonly informer: Informer<ConfigMap>;
  /**
   * Handler calls: `add a@5`, `update a@5 a@6` or `delete a@6`, followed by ` initial`, ` resync` or ` missed` if set.
   */
  readonly told: string[];
  /** Requests in order: `list 0`, `list ""`, `list next page`, `watch 5`. */
  readonly asked: () => readonly string[];
  readonly pass: (ms: number) => Promise<void>;
  /** The cached objects as `name@version`. */
  readonly copy: () => readonly string[];
  readonly stop: () => Promise<void>;
}

/** Starts an informer whose server sends these responses in order, and then a watch that stays open. */
export function scriptedInformer(
  answers: readonly (ScriptedAnswer | Error)[],
  options: Partial<InformerOptions<ConfigMap>> = {},
): ScriptedInformer {
  const world = scriptedWorld((_, count) => answers[count] ?? { open: true });
  const { simulation } = world;
  const informer = new Informer<ConfigMap>(world.runtime, {
    client: new KubeClient(world.runtime, { origin: "https://h" }),
    type: configMaps,
    ...options,
  });
  const told: string[] = [];
  const nameOf = ({ metadata }: ConfigMap): string => `${metadata.name}@${metadata.resourceVersion}`;
  informer.addHandler({
    onAdd: (object, { initial }) => void told.push(`add ${nameOf(object)}${initial ? " initial" : ""}`),
    onUpdate: (old, object, { resync }) =>
      void told.push(`update ${nameOf(old)} ${nameOf(object)}${resync ? " resync" : ""}`),
    onDelete: (object, { missed }) => void told.push(`delete ${nameOf(object)}${missed ? " missed" : ""}`),
  });
  const stopping = new AbortController();
  const running = informer.run(stopping.signal);
  return {
    ...world,
    informer,
    told,
    asked: () =>
      world.queries("configmaps").map((query) => {
        const version = query["resourceVersion"] ?? '""';
        const what = query["watch"] === undefined ? "list" : "watch";
        return `${what} ${query["continue"] === undefined ? version : "next page"}`;
      }),
    pass: (ms) => simulation.run({ untilMs: simulation.nowMs + ms }),
    copy: () => informer.lister.list().map(nameOf).sort(),
    stop: () => {
      stopping.abort(new Error("stopped"));
      return simulation.complete(running);
    },
  };
}

/** A list response. Items are written `name@version` or `name@version#uid`; the UID defaults to the name. */
export function listOf(version: string, items: readonly string[], continueToken?: string): ScriptedAnswer {
  return json({
    kind: "ConfigMapList",
    apiVersion: "v1",
    metadata: { resourceVersion: version, ...(continueToken !== undefined && { continue: continueToken }) },
    items: items.map(objectOf),
  });
}

/** One event of a watch. */
export function eventOf(type: string, item: string): BodyStep {
  return { send: { type, object: { kind: "ConfigMap", apiVersion: "v1", ...objectOf(item) } } };
}

/** A bookmark. `initialEnd` marks the end of a streaming list's initial events. */
export function bookmarkOf(version: string, initialEnd = false): BodyStep {
  const annotations = { "k8s.io/initial-events-end": "true" };
  const metadata = { resourceVersion: version, ...(initialEnd && { annotations }) };
  return { send: { type: "BOOKMARK", object: { kind: "ConfigMap", apiVersion: "v1", metadata } } };
}

export function failureStatus(code: number, reason: string, message = ""): object {
  return { kind: "Status", apiVersion: "v1", metadata: {}, status: "Failure", code, reason, message };
}

/** A watch that ends 60 s after its last step. */
export function watchOf(...steps: readonly BodyStep[]): ScriptedAnswer {
  return { steps: [...steps, { waitMs: 60_000 }] };
}

function objectOf(item: string): object {
  const [state = "", uid] = item.split("#");
  const [name = "", version = ""] = state.split("@");
  return { metadata: { name, namespace: "n", uid: uid ?? name, resourceVersion: version } };
}
