/** Runs the operations on each path one after another, in the order of the calls. */
export class PathQueue {
  readonly #lastByPath = new Map<string, Promise<void>>();

  run<T>(path: string, work: () => Promise<T>): Promise<T> {
    const earlier = this.#lastByPath.get(path) ?? Promise.resolve();
    const result = earlier.then(work);
    const settled = result.then(
      () => {},
      () => {},
    );
    this.#lastByPath.set(path, settled);
    void settled.then(() => {
      if (this.#lastByPath.get(path) === settled) this.#lastByPath.delete(path);
    });
    return result;
  }
}

export function checkPath(path: string): void {
  if (path.startsWith("/") || path.split("/").includes("..")) {
    throw new Error(
      `invalid path ${JSON.stringify(path)}: it must be relative to the data folder and must not contain ..`,
    );
  }
}
