/** Decodes the body of an HTTP/1.1 response as it arrives. Each character is read once, however the server splits its writes. */
export class ResponseBody {
  #state: "head" | "content" | "chunks" | "complete" = "head";
  /** The incomplete header or chunk size line. The first one is the status line, whose start has been read. */
  #line = "HTTP";
  #head = "";
  /** What remains of the content or of the current chunk. */
  #remaining = 0;

  get isComplete(): boolean {
    return this.#state === "complete" || (this.#state === "content" && this.#remaining === 0);
  }

  /** Takes the next Latin-1 text after the status code. @returns the part of the body in it */
  push(text: string): string {
    let body = "";
    for (let at = 0; at < text.length && !this.isComplete;) {
      const end = this.#remaining > 0 ? at + this.#remaining : text.indexOf("\n", at) + 1 || text.length;
      const part = text.slice(at, end);
      at += part.length;
      if (this.#remaining > 0) {
        this.#remaining -= part.length;
        body += part;
      } else {
        this.#line += part;
        if (part.endsWith("\n")) this.#endLine();
      }
    }
    return body;
  }

  #endLine(): void {
    const line = this.#line;
    const isEmpty = line === "\n" || line === "\r\n";
    this.#line = "";
    if (this.#state === "head") {
      this.#head += line;
      if (isEmpty) this.#endHead();
    } else if (!isEmpty) {
      // RFC 9112 §7.1. An invalid size ends the body too.
      this.#remaining = Number.parseInt(/^[\da-f]+/i.exec(line)?.[0] ?? "0", 16);
      if (this.#remaining === 0) this.#state = "complete";
    }
  }

  #endHead(): void {
    const isChunked = /^transfer-encoding:.*\bchunked\b/im.test(this.#head);
    this.#state = isChunked ? "chunks" : "content";
    if (!isChunked)
      this.#remaining = Number(/^content-length:[ \t]*(\d+)/im.exec(this.#head)?.[1] ?? Infinity);
  }
}
