import { open, type FileHandle } from "node:fs/promises";
import { systemCodeOf } from "@meridian/runtime";
import { DnsServiceError } from "./service-error.ts";

/** The destination of the query log: a file that can be rotated, or standard output. */
export class QueryLogFile implements AsyncDisposable {
  readonly #path: string;
  #handle: FileHandle | undefined;

  private constructor(path: string, handle: FileHandle | undefined) {
    this.#path = path;
    this.#handle = handle;
  }

  /** @param path `-` is standard output. @throws DnsServiceError `BadFile` */
  static async open(path: string): Promise<QueryLogFile> {
    return new QueryLogFile(path, path === "-" ? undefined : await openToAppend(path));
  }

  async write(lines: string): Promise<void> {
    if (this.#handle !== undefined) await this.#handle.appendFile(lines);
    else
      await new Promise<void>((resolve, reject) =>
        process.stdout.write(lines, (error) => (error ? reject(error) : resolve())),
      );
  }

  /** Reopens the file after log rotation. @throws DnsServiceError `BadFile`, in which case the old file stays open */
  async reopen(): Promise<void> {
    if (this.#handle === undefined) return;
    const old = this.#handle;
    this.#handle = await openToAppend(this.#path);
    await old.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#handle?.close();
  }
}

async function openToAppend(path: string): Promise<FileHandle> {
  try {
    return await open(path, "a");
  } catch (error) {
    throw new DnsServiceError(
      "BadFile",
      `cannot write the query log ${path} (${systemCodeOf(error)}); check that its folder exists and is writable`,
      { cause: error },
    );
  }
}
