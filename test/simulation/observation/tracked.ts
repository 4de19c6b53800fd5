/** A value and the virtual time at which it last changed. */
export class Tracked<T> {
  #value: T;
  #text: string;
  #sinceMs: number;
  #before: T | undefined;
  #beforeSinceMs: number;

  constructor(value: T, sinceMs: number) {
    this.#value = value;
    this.#text = JSON.stringify(value) ?? "";
    this.#sinceMs = sinceMs;
    this.#beforeSinceMs = sinceMs;
  }

  get value(): T {
    return this.#value;
  }

  get sinceMs(): number {
    return this.#sinceMs;
  }

  /** The previous value. */
  get before(): T | undefined {
    return this.#before;
  }

  get beforeSinceMs(): number {
    return this.#beforeSinceMs;
  }

  /** Updates the value, and returns whether it changed. */
  set(value: T, nowMs: number): boolean {
    // Fast path: this runs at every step, usually with the same reference.
    if (value === this.#value) return false;
    const text = JSON.stringify(value) ?? "";
    if (text === this.#text) return false;
    this.#before = this.#value;
    this.#beforeSinceMs = this.#sinceMs;
    this.#value = value;
    this.#text = text;
    this.#sinceMs = nowMs;
    return true;
  }
}
