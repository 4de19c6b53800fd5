import { randomBytes } from "node:crypto";
import { setMaxListeners } from "node:events";
import { tmpdir } from "node:os";
import { Informer, KubeClient, clientFromKubeconfig, connectionFromKubeconfig } from "@meridian/controller";
import type { InformerOptions, KubeClientOptions } from "@meridian/controller";
import { namespaceType, type ConfigMap, type KubeObject } from "@meridian/kube";
import { silentLogger, type Runtime } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { CheckedInformer } from "./checked-informer.ts";
import type { Credential, ServerUnderTest, ServerUser } from "./server-under-test.ts";

/** The identity and route of a test client. */
export interface CaseClientOptions extends Partial<
  Pick<KubeClientOptions, "deadlineMs" | "userAgent" | "onWarning" | "impersonate">
> {
  /** Default `admin`. */
  readonly user?: ServerUser;
  readonly by?: Credential;
  /** A proxy URL to connect to in place of the server's. */
  readonly url?: string;
}

const pollTimeoutMs = 90_000;

/**
 * The fixture of one case: a server, a fresh namespace, an administrator's client and factories for more. Everything
 * created through it is disposed of when the case ends, newest first.
 */
export class CaseFixture implements AsyncDisposable {
  readonly server: ServerUnderTest;
  readonly runtime: Runtime = nodeRuntime({ dataFolder: tmpdir(), log: silentLogger });
  /** Aborts when the case ends. */
  readonly signal: AbortSignal;
  /** Created for this case, and not written to by any other. */
  readonly namespace: string;
  /** An administrator's client, connected directly to the server. */
  readonly client: KubeClient;
  readonly #ending = new AbortController();
  readonly #closing: (() => Promise<void>)[] = [];

  private constructor(server: ServerUnderTest, client: KubeClient) {
    this.server = server;
    this.client = client;
    this.signal = this.#ending.signal;
    setMaxListeners(0, this.signal); // a case may have many watches
    this.namespace = `case-${randomBytes(4).toString("hex")}`;
    this.#closing.push(() => client[Symbol.asyncDispose]());
  }

  static async open(server: ServerUnderTest): Promise<CaseFixture> {
    const runtime = nodeRuntime({ dataFolder: tmpdir(), log: silentLogger });
    const fixture = new CaseFixture(server, clientFromKubeconfig(runtime, server.kubeconfig("admin")));
    await fixture.makeNamespace(fixture.namespace);
    return fixture;
  }

  async makeNamespace(name: string): Promise<void> {
    await this.client.create(namespaceType, { apiVersion: "v1", kind: "Namespace", metadata: { name } });
  }

  /** Disposes of `resource` when the case ends. */
  use<R extends AsyncDisposable>(resource: R): R {
    this.#closing.push(async () => resource[Symbol.asyncDispose]());
    return resource;
  }

  async newClient(options: CaseClientOptions = {}): Promise<KubeClient> {
    const { user = "admin", url, by, ...rest } = options;
    const kubeconfig = this.server.kubeconfig(user, {
      ...(url === undefined ? {} : { url }),
      ...(by === undefined ? {} : { by }),
    });
    return this.use(
      new KubeClient(this.runtime, { ...connectionFromKubeconfig(this.runtime, kubeconfig), ...rest }),
    );
  }

  /** Runs an informer until the case ends. By default it uses the administrator's client and watches all namespaces. */
  inform<T extends KubeObject>(
    options: Partial<InformerOptions<T>> & Pick<InformerOptions<T>, "type">,
  ): Informer<T> {
    const informer = new Informer<T>(this.runtime, {
      client: this.client,
      ...this.server.informerOptions,
      ...options,
    });
    this.run((signal) => informer.run(signal));
    return informer;
  }

  /** Starts an informer on this namespace's ConfigMaps that can be checked against the server. */
  follow(options: Partial<InformerOptions<ConfigMap>> = {}): CheckedInformer {
    return new CheckedInformer(this, options);
  }

  /** Runs a task until the case ends. The task must resolve when its signal aborts. */
  run(body: (signal: AbortSignal) => Promise<void>): void {
    const stopping = new AbortController();
    const running = body(stopping.signal);
    running.catch(() => {}); // awaited at the end
    this.#closing.push(() => {
      stopping.abort(new Error("the case has ended"));
      return running;
    });
  }

  /** Retries `check` until it stops throwing or the case ends. The timeout only guards against hangs. */
  async eventually<R>(what: string, check: () => Promise<R> | R): Promise<R> {
    const { clock } = this.runtime;
    const endsAtMs = clock.monotonicMs() + pollTimeoutMs;
    for (;;) {
      try {
        return await check();
      } catch (cause) {
        this.signal.throwIfAborted();
        if (clock.monotonicMs() > endsAtMs) throw new Error(`timed out: ${what}`, { cause });
      }
      await clock.sleep(20, this.signal);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#ending.abort(new Error("the case has ended"));
    let failure: { readonly error: unknown } | undefined;
    for (const close of this.#closing.toReversed()) {
      try {
        await close();
      } catch (error) {
        failure ??= { error };
      }
    }
    if (failure !== undefined) throw failure.error;
  }
}
