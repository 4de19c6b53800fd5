/** The keys of each Service's EndpointSlices, whether or not they are cached. */
export class SliceKeys {
  /** Most Services have one slice, and a set would take four times the memory. */
  readonly #byService = new Map<string, string | Set<string>>();

  of(serviceKey: string): readonly string[] {
    const keys = this.#byService.get(serviceKey) ?? [];
    return typeof keys === "string" ? [keys] : [...keys];
  }

  add(serviceKey: string, key: string): void {
    const keys = this.#byService.get(serviceKey);
    if (typeof keys === "object") keys.add(key);
    else this.#byService.set(serviceKey, keys === undefined ? key : new Set([keys, key]));
  }

  delete(serviceKey: string, key: string): void {
    const keys = this.#byService.get(serviceKey);
    if (typeof keys === "object") keys.delete(key);
    if (typeof keys === "object" ? keys.size === 0 : keys === key) this.#byService.delete(serviceKey);
  }
}
