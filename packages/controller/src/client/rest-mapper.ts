import { parseApiVersion } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import { ControllerError } from "../controller-error.ts";
import { discover, type ApiDiscovery, type ApiResource } from "./discovery.ts";
import type { KubeClient } from "./kube-client.ts";
import type { RequestOptions } from "./requests.ts";

/** Minimum interval between rediscoveries after a failed lookup. The CRD may have just been installed. */
const pauseMs = 2_000;

/**
 * Maps objects, kinds and kubectl-style names to resources through API discovery, like client-go's `RESTMapper`.
 * Discovery runs on first use, and again after a failed lookup, at most every two seconds.
 *
 * ```ts
 * const mapper = new RestMapper(runtime, client);
 * for (const object of manifests) {
 *   await client.apply(await mapper.typeOf(object), object, { fieldManager: "setup" });
 * }
 * ```
 */
export class RestMapper {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #client: KubeClient;
  #discovery: ApiDiscovery | undefined;
  #discovering: Promise<ApiDiscovery> | undefined;
  #discoveredAtMs = Number.NEGATIVE_INFINITY;

  constructor(runtime: { readonly clock: Pick<Clock, "monotonicMs"> }, client: KubeClient) {
    this.#clock = runtime.clock;
    this.#client = client;
  }

  /** Returns all served resources, from the discovery cache if it is filled. */
  async resources(options: RequestOptions = {}): Promise<readonly ApiResource[]> {
    return (this.#discovery ?? (await this.#discover(options))).resources;
  }

  /**
   * Finds the resource for an `apiVersion` and `kind`.
   *
   * @throws ControllerError `UnknownKind`; ApiError
   */
  async typeOf(
    object: { readonly apiVersion: string; readonly kind: string },
    options: RequestOptions = {},
  ): Promise<ApiResource> {
    const { group, version } = parseApiVersion(object.apiVersion);
    const label = `kind ${object.kind} in ${object.apiVersion}`;
    return this.#find(label, options, ({ resources }) =>
      resources.find(
        (resource) =>
          resource.kind === object.kind && resource.group === group && resource.version === version,
      ),
    );
  }

  /** Finds the resource for a group and kind, in the server's preferred version. @throws as `typeOf` does */
  async typeOfKind(
    of: { readonly group: string; readonly kind: string },
    options: RequestOptions = {},
  ): Promise<ApiResource> {
    const label = `kind ${of.kind} in group ${JSON.stringify(of.group)}`;
    return this.#find(label, options, ({ resources }) =>
      resources.find(({ group, kind }) => kind === of.kind && group === of.group),
    );
  }

  /**
   * Finds a resource by any name that kubectl accepts: `deployments`, `deployment`, `deploy`, `Deployment`,
   * `gslbs.k8gb.io` or `deployments.v1.apps`. The first match wins, starting with the core group.
   *
   * @throws as `typeOf` does
   */
  async typeOfWord(word: string, options: RequestOptions = {}): Promise<ApiResource> {
    const [name = "", ...rest] = word.split(".");
    const suffix = rest.join(".");
    return this.#find(`resource ${JSON.stringify(word)}`, options, ({ resources }) => {
      const fitting = resources.filter(
        ({ group, version }) => suffix === "" || suffix === group || suffix === `${version}.${group}`,
      );
      return (
        fitting.find(({ plural, singular }) => name === plural || name === singular) ??
        fitting.find(({ shortNames }) => shortNames.includes(name)) ??
        fitting.find(({ kind }) => kind.toLowerCase() === name.toLowerCase())
      );
    });
  }

  /** Clears the discovery cache. */
  reset(): void {
    this.#discovery = undefined;
    this.#discoveredAtMs = Number.NEGATIVE_INFINITY;
  }

  async #find(
    label: string,
    options: RequestOptions,
    match: (discovery: ApiDiscovery) => ApiResource | undefined,
  ): Promise<ApiResource> {
    let discovery = this.#discovery ?? (await this.#discover(options));
    let found = match(discovery);
    if (found === undefined && this.#clock.monotonicMs() - this.#discoveredAtMs >= pauseMs) {
      discovery = await this.#discover(options);
      found = match(discovery);
    }
    if (found !== undefined) return found;
    const missing = discovery.failures.map(({ groupVersion }) => groupVersion);
    const failureNote = missing.length === 0 ? "" : `; discovery failed for ${missing.join(", ")}`;
    throw new ControllerError(
      "UnknownKind",
      `the server at ${this.#client.origin} does not serve ${label}${failureNote}; check that its CRD is installed`,
    );
  }

  async #discover(options: RequestOptions): Promise<ApiDiscovery> {
    // Concurrent callers share one discovery, except those with their own signal or deadline.
    const shared = options.signal === undefined && options.deadlineMs === undefined;
    if (!shared) return this.#keep(await discover(this.#client, options));
    this.#discovering ??= discover(this.#client)
      .then((discovery) => this.#keep(discovery))
      .finally(() => {
        this.#discovering = undefined;
      });
    return this.#discovering;
  }

  #keep(discovery: ApiDiscovery): ApiDiscovery {
    this.#discovery = discovery;
    this.#discoveredAtMs = this.#clock.monotonicMs();
    return discovery;
  }
}
