import type { TcpConnection } from "@meridian/runtime";
import type { HealthCheck } from "../decide/health/health-check-settings.ts";
import type { ProbeResult } from "../decide/health/health-check-state.ts";

export interface HttpProbe extends Pick<
  NonNullable<HealthCheck["http"]>,
  "path" | "headers" | "body" | "grpcService"
> {
  readonly host: string;
}

export const userAgent = "meridian-health-check";
/** Limit on the bytes before the final status line, which leaves room for informational responses. */
const statusBytesMax = 8 * 1024;
/** Limit on the whole response, if more than its status is read. */
export const responseBytesMax: number = 64 * 1024;
/** Optional informational responses (RFC 9110 §15.2), then the final status code. */
const statusLine = /^(?:HTTP\/1\.\d 1\d\d[^\n]*\n(?:[^\r\n]+\r?\n)*\r?\n)*HTTP\/1\.\d ([2-9]\d\d)(?=[ \r\n])/;

/** Sends one GET request, and reads no further than the status line or the expected text. */
export async function httpExchange(connection: TcpConnection, http: HttpProbe): Promise<ProbeResult> {
  const { path, host, headers = [], body } = http;
  const defaults = [
    ["User-Agent", userAgent],
    ["Accept", "*/*"],
  ] as const;
  const fields = [
    ["Host", host],
    ...defaults.filter(([name]) => !headers.some(([own]) => own.toLowerCase() === name.toLowerCase())),
    ...headers,
    ["Connection", "close"],
  ];
  const lines = [`GET ${path} HTTP/1.1`, ...fields.map(([name, value]) => `${name}: ${value}`)];
  await connection.write(Buffer.from(`${lines.join("\r\n")}\r\n\r\n`));

  // Latin-1 maps each byte to one character, so a chunk may end inside a UTF-8 sequence.
  const wanted = Buffer.from(body ?? "").toString("latin1");
  let text = "";
  let status: RegExpExecArray | null = null;
  for await (const chunk of connection.received) {
    text += Buffer.from(chunk.subarray(0, responseBytesMax - text.length)).toString("latin1");
    status ??= statusLine.exec(text.slice(0, statusBytesMax));
    if (status === null) {
      if (text.length >= statusBytesMax || !"HTTP/1.".startsWith(text.slice(0, 7))) break;
      continue;
    }
    const received = body === undefined ? undefined : bodyOf(text.slice(status[0].length));
    if (received === undefined || received.text.includes(wanted))
      return { kind: "responded", status: Number(status[1]) };
    if (received.isComplete || text.length >= responseBytesMax) break;
  }
  if (status === null) throw new Error("the server sent no HTTP/1.x status line");
  return { kind: "responded", status: Number(status[1]), mismatch: "unexpected body" };
}

/** The part of the body that has arrived. @param response what follows the status code */
function bodyOf(response: string): { readonly text: string; readonly isComplete: boolean } {
  const end = /\r?\n\r?\n/.exec(response);
  if (end === null) return { text: "", isComplete: false };
  const head = response.slice(0, end.index);
  const content = response.slice(end.index + end[0].length);
  if (!/^transfer-encoding:.*\bchunked\b/im.test(head)) {
    const length = Number(/^content-length:[ \t]*(\d+)/im.exec(head)?.[1] ?? Infinity);
    return { text: content.slice(0, length), isComplete: content.length >= length };
  }
  // RFC 9112 §7.1
  const sizeLine = /\r?\n?([\da-f]{1,8})[^\n]*\n/iy;
  let text = "";
  for (let line = sizeLine.exec(content); line !== null; line = sizeLine.exec(content)) {
    const size = Number.parseInt(line[1]!, 16);
    if (size === 0) return { text, isComplete: true };
    text += content.slice(sizeLine.lastIndex, (sizeLine.lastIndex += size));
  }
  return { text, isComplete: false };
}
