/** A number of bytes per namespace, and their sum. */
export class ByteTotals {
  readonly #byNamespace = new Map<string, number>();
  #sum = 0;

  get sum(): number {
    return this.#sum;
  }

  /** The namespaces whose total is not 0. */
  get byNamespace(): ReadonlyMap<string, number> {
    return this.#byNamespace;
  }

  of(namespace: string): number {
    return this.#byNamespace.get(namespace) ?? 0;
  }

  add(namespace: string, bytes: number): void {
    const total = this.of(namespace) + bytes;
    if (total === 0) this.#byNamespace.delete(namespace);
    else this.#byNamespace.set(namespace, total);
    this.#sum += bytes;
  }
}
