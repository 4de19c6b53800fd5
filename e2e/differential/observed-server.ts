import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { json } from "node:stream/consumers";
import type { Json, JsonObject, KubeObject } from "@meridian/kube";
import { mutate, type Mutation, mutationText } from "./mutations.ts";
import { type Outcome, outcomeOf } from "./outcomes.ts";

export type Sample = JsonObject & KubeObject;

export interface ServerAccess {
  readonly url: string;
  readonly caPem: string;
  readonly token: string;
}

interface DiscoveredResource {
  readonly name: string;
  readonly kind: string;
  readonly namespaced: boolean;
  readonly verbs: readonly string[];
}

/** Sends samples and their mutations to one API server, and records the outcomes. */
export class ObservedServer implements Disposable {
  readonly #access: ServerAccess;
  readonly #agent: Agent;

  constructor(access: ServerAccess) {
    this.#access = access;
    this.#agent = new Agent({ ca: access.caPem, keepAlive: true, maxSockets: 4 });
  }

  /** Every kind that can be created and read back, as `apiVersion kind`. */
  async storedKinds(): Promise<readonly string[]> {
    const { body } = await this.#send("GET", "/apis");
    const groups = body["groups"] as readonly { versions: { groupVersion: string }[] }[];
    const apiVersions = ["v1", ...groups.flatMap(({ versions }) => versions.map((v) => v.groupVersion))];
    const kinds = apiVersions.map(async (apiVersion) =>
      (await this.#resources(apiVersion))
        .filter(({ verbs }) => verbs.includes("create") && verbs.includes("get"))
        .map(({ kind }) => `${apiVersion} ${kind}`),
    );
    return (await Promise.all(kinds)).flat();
  }

  async create(sample: Sample): Promise<void> {
    await this.#send("POST", await this.#collectionPath(sample), sample);
  }

  /**
   * Tries each mutation as a dry-run create, creates the sample, tries each mutation as a dry-run update, and deletes
   * the sample. Returns the outcomes by request.
   */
  async observe(sample: Sample, mutations: readonly Mutation[]): Promise<Record<string, Outcome>> {
    const outcomes: Record<string, Outcome> = {};
    const record = async (label: string, sent: Promise<{ code: number; body: JsonObject }>) => {
      const { code, body } = await sent;
      outcomes[label] = outcomeOf(code, body);
      return body;
    };
    const collection = await this.#collectionPath(sample);
    const path = `${collection}/${sample.metadata.name}`;
    const dryRun = "?dryRun=All&fieldValidation=Strict";

    await Promise.all(
      mutations.map((mutation) => {
        const sent = this.#send("POST", collection + dryRun, mutate(sample, mutation));
        return record(`create with ${mutationText(mutation)}`, sent);
      }),
    );
    const created = await record("create", this.#send("POST", collection, sample));
    const update = async (mutation: Mutation) => {
      let response = await this.#send("PUT", path + dryRun, mutate(created, mutation));
      // The server's own controllers write the status of some kinds after they are created.
      for (let retries = 0; response.code === 409 && retries < 5; retries++) {
        const { body: current } = await this.#send("GET", path);
        response = await this.#send("PUT", path + dryRun, mutate(current, mutation));
      }
      return response;
    };
    await Promise.all(
      mutations.map((mutation) => record(`update with ${mutationText(mutation)}`, update(mutation))),
    );
    await record("delete", this.#send("DELETE", path));
    return outcomes;
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
  }

  async #collectionPath({ apiVersion, kind }: Sample): Promise<string> {
    const resource = (await this.#resources(apiVersion)).find((candidate) => candidate.kind === kind);
    if (resource === undefined) throw new Error(`${this.#access.url} does not serve ${apiVersion} ${kind}`);
    return `${groupPath(apiVersion)}${resource.namespaced ? "/namespaces/default" : ""}/${resource.name}`;
  }

  async #resources(apiVersion: string): Promise<readonly DiscoveredResource[]> {
    const { body } = await this.#send("GET", groupPath(apiVersion));
    const resources = (body["resources"] ?? []) as unknown as readonly DiscoveredResource[];
    return resources.filter(({ name }) => !name.includes("/"));
  }

  async #send(method: string, path: string, body?: Json): Promise<{ code: number; body: JsonObject }> {
    const headers = { authorization: `Bearer ${this.#access.token}`, "content-type": "application/json" };
    const sent = request(this.#access.url + path, { method, headers, agent: this.#agent });
    sent.end(JSON.stringify(body));
    const [response] = (await once(sent, "response")) as [IncomingMessage];
    return { code: response.statusCode ?? 0, body: (await json(response)) as JsonObject };
  }
}

function groupPath(apiVersion: string): string {
  return apiVersion === "v1" ? "/api/v1" : `/apis/${apiVersion}`;
}
