import type { ConfigMap } from "@meridian/kube";
import { KubeClient } from "../client/kube-client.ts";
import { Informer, type InformerOptions } from "../informer/informer.ts";
import { configMaps } from "./informer-harness.ts";
import { json, scriptedHarness } from "./scripted-http.ts";
import type { BodyStep, ScriptedResponse, ScriptedHarness } from "./scripted-http.ts";

/** An informer on a scripted server, with a handler that records its calls. */
export interface ScriptedInformer extends ScriptedHarness {
  readonly informer: Informer<ConfigMap>;
  /**
   * Handler calls: `add a@5`, `update a@5 a@6` or `delete a@6`, followed by ` initial`, ` resync` or ` missed` if set.
   */
  readonly observed: string[];
  /** Requests in order: `list 0`, `list ""`, `list next page`, `watch 5`. */
  readonly requested: () => readonly string[];
  readonly pass: (ms: number) => Promise<void>;
  /** The cached objects as `name@version`. */
  readonly cache: () => readonly string[];
  readonly stop: () => Promise<void>;
}

/** Starts an informer whose server sends these responses in order, and then a watch that stays open. */
export function scriptedInformer(
  answers: readonly (ScriptedResponse | Error)[],
  options: Partial<InformerOptions<ConfigMap>> = {},
): ScriptedInformer {
  const harness = scriptedHarness((_, count) => answers[count] ?? { open: true });
  const { simulation } = harness;
  const informer = new Informer<ConfigMap>(harness.runtime, {
    client: new KubeClient(harness.runtime, { origin: "https://h" }),
    type: configMaps,
    ...options,
  });
  const observed: string[] = [];
  const nameOf = ({ metadata }: ConfigMap): string => `${metadata.name}@${metadata.resourceVersion}`;
  informer.addHandler({
    onAdd: (object, { initial }) => void observed.push(`add ${nameOf(object)}${initial ? " initial" : ""}`),
    onUpdate: (old, object, { resync }) =>
      void observed.push(`update ${nameOf(old)} ${nameOf(object)}${resync ? " resync" : ""}`),
    onDelete: (object, { missed }) =>
      void observed.push(`delete ${nameOf(object)}${missed ? " missed" : ""}`),
  });
  const stopping = new AbortController();
  const running = informer.run(stopping.signal);
  return {
    ...harness,
    informer,
    observed,
    requested: () =>
      harness.queries("configmaps").map((query) => {
        const version = query["resourceVersion"] ?? '""';
        const what = query["watch"] === undefined ? "list" : "watch";
        return `${what} ${query["continue"] === undefined ? version : "next page"}`;
      }),
    pass: (ms) => simulation.run({ untilMs: simulation.nowMs + ms }),
    cache: () => informer.lister.list().map(nameOf).sort(),
    stop: () => {
      stopping.abort(new Error("stopped"));
      return simulation.complete(running);
    },
  };
}

/** A list response. Items are written `name@version` or `name@version#uid`; the UID defaults to the name. */
export function listOf(version: string, items: readonly string[], continueToken?: string): ScriptedResponse {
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
export function watchOf(...steps: readonly BodyStep[]): ScriptedResponse {
  return { steps: [...steps, { waitMs: 60_000 }] };
}

function objectOf(item: string): object {
  const [state = "", uid] = item.split("#");
  const [name = "", version = ""] = state.split("@");
  return { metadata: { name, namespace: "n", uid: uid ?? name, resourceVersion: version } };
}
