import assert from "node:assert/strict";
import type { Informer, InformerOptions, KubeClient } from "@meridian/controller";
import { HandlerHistory } from "@meridian/controller/testing";
import { configMapType, type ConfigMap } from "@meridian/kube";

/** The parts of a case's fixture that a checked informer uses. */
interface InformerHost {
  readonly namespace: string;
  readonly client: KubeClient;
  inform(
    options: Partial<InformerOptions<ConfigMap>> & Pick<InformerOptions<ConfigMap>, "type">,
  ): Informer<ConfigMap>;
  eventually(what: string, check: () => void): Promise<void>;
}

/** A ConfigMap informer whose cache and handler notifications can be checked against the server. */
export class CheckedInformer {
  readonly informer: Informer<ConfigMap>;
  readonly #history = new HandlerHistory<ConfigMap>();
  readonly #fixture: InformerHost;
  readonly #selection: Pick<InformerOptions<ConfigMap>, "namespace" | "labelSelector" | "fieldSelector">;

  constructor(fixture: InformerHost, options: Partial<InformerOptions<ConfigMap>>) {
    this.#fixture = fixture;
    const { labelSelector, fieldSelector, namespace = fixture.namespace } = options;
    this.#selection = {
      namespace,
      ...(labelSelector === undefined ? {} : { labelSelector }),
      ...(fieldSelector === undefined ? {} : { fieldSelector }),
    };
    this.informer = fixture.inform({ ...options, namespace, type: configMapType });
    this.informer.addHandler(this.#history.handler);
  }

  /**
   * Waits until the cache matches the server, and checks that the handler was notified of every change. There must be
   * no concurrent writes.
   */
  async catchUp(): Promise<void> {
    const { items } = await this.#fixture.client.list<ConfigMap>(configMapType, this.#selection);
    const expected = statesOf(items);
    await this.#fixture.eventually("the cache matches the server", () => {
      assert.deepEqual(statesOf(this.informer.lister.list()), expected);
      // Handlers are notified after the cache changes, so this check is retried too.
      this.#history.check(this.informer.lister.list());
    });
    assert.equal(this.informer.status.handlerErrors, 0);
  }

  /** Checks that the cache matches the server's state at the informer's current resource version. */
  async checkAtItsVersion(): Promise<void> {
    const [resourceVersion, held] = [this.informer.version, statesOf(this.informer.lister.list())];
    const { items } = await this.#fixture.client.list<ConfigMap>(configMapType, {
      ...this.#selection,
      resourceVersion,
      resourceVersionMatch: "Exact",
    });
    assert.deepEqual(
      held,
      statesOf(items),
      `the cache differs from the server's state at ${resourceVersion}`,
    );
  }
}

/** Serializes the identity, resource version, labels and data of each ConfigMap for comparison. */
function statesOf(objects: readonly ConfigMap[]): readonly string[] {
  return objects
    .map(({ metadata, data }) => {
      const { namespace, name, uid, resourceVersion, labels } = metadata;
      return JSON.stringify([namespace, name, uid, resourceVersion, labels, data]);
    })
    .sort();
}
