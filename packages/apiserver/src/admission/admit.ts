import type { UserInfo } from "../access/identity.ts";
import type { AdmissionAttributes, AdmissionHooks, AdmissionRequest } from "../context/admission-plugin.ts";
import type { ApiContext } from "../context/api-context.ts";
import type { ApiObject } from "../resource/definition.ts";
import { mayBeStored } from "../storage/storage.ts";

const apiServerUser: UserInfo = { username: "system:apiserver", groups: ["system:masters"] };

/**
 * Runs one attempt to write under admission control. `write` calls the phases of `admission` and then stores the object.
 * If it throws, or returns `undefined` for a write conflict, the plugins' reservations are released.
 */
export async function admit<T>(
  context: ApiContext,
  attributes: AdmissionAttributes,
  write: (admission: Admission) => Promise<T>,
): Promise<T> {
  const undos: (() => Promise<unknown>)[] = [];
  const finishes: (() => Promise<unknown>)[] = [];
  const request: AdmissionRequest = {
    user: context.requester?.user ?? apiServerUser,
    internal: context.requester === undefined,
    urlName: context.requester?.urlName,
    warn: (text) => context.requester?.warnings?.add(text),
    onFailure: (undo) => undos.unshift(undo),
    onSuccess: (finish) => finishes.push(finish),
    ...attributes,
  };
  let result: T | undefined;
  try {
    const hooks: AdmissionHooks[] = [];
    for (const plugin of context.admission) {
      const selected = plugin(request);
      const found = selected instanceof Promise ? await selected : selected;
      if (found !== undefined) hooks.push(found);
    }
    result = await write(new Admission(hooks));
    return result;
  } catch (error) {
    // A stored object must not lose its reservations.
    if (mayBeStored(error)) undos.length = 0;
    throw error;
  } finally {
    for (const callback of result === undefined ? undos : finishes) {
      await callback().catch((error: unknown) => {
        context.runtime.log.warn("failed to release an admission reservation", { error });
      });
    }
  }
}

/** The phases of admission for one attempt to write. See `AdmissionHooks`. */
export class Admission {
  readonly #hooks: readonly AdmissionHooks[];

  constructor(hooks: readonly AdmissionHooks[]) {
    this.#hooks = hooks;
  }

  /** Returns `object` itself if no plugin changes it. `withDefaults` is called only if a plugin needs the object. */
  async mutate(object: ApiObject, withDefaults = (given: ApiObject): ApiObject => given): Promise<ApiObject> {
    if (!this.#hooks.some((hooks) => hooks.mutate !== undefined)) return object;
    const defaulted = withDefaults(object);
    let mutated = await this.#change("mutate", defaulted);
    if (this.#hooks.some((hooks) => hooks.needsReinvocation?.()))
      mutated = await this.#change("mutate", mutated);
    return mutated === defaulted ? object : mutated;
  }

  allocate(object: ApiObject): Promise<ApiObject> {
    return this.#change("allocate", object);
  }

  async validate(object: ApiObject): Promise<void> {
    for (const hooks of this.#hooks) await hooks.validate?.(object);
  }

  async #change(phase: "mutate" | "allocate", object: ApiObject): Promise<ApiObject> {
    let changed = object;
    for (const hooks of this.#hooks) changed = (await hooks[phase]?.(changed)) ?? changed;
    return changed;
  }
}
