import type { TcpConnection } from "@meridian/runtime";
import type { HealthCheck } from "../decide/health/health-check-settings.ts";
import type { ProbeResult } from "../decide/health/health-check-state.ts";
import { ResponseBody } from "./response-body.ts";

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
  const response = new ResponseBody();
  let [start, searched, length] = ["", "", 0];
  let status: RegExpExecArray | null = null;
  for await (const chunk of connection.received) {
    let text = Buffer.from(chunk.subarray(0, responseBytesMax - length)).toString("latin1");
    length += text.length;
    if (status === null) {
      start += text;
      status = statusLine.exec(start.slice(0, statusBytesMax));
      if (status === null) {
        if (length >= statusBytesMax || !"HTTP/1.".startsWith(start.slice(0, 7))) break;
        continue;
      }
      text = start.slice(status[0].length);
    }
    // The expected text may have started in an earlier read.
    if (wanted !== "") searched = searched.slice(-wanted.length) + response.push(text);
    if (searched.includes(wanted)) return { kind: "responded", status: Number(status[1]) };
    if (response.isComplete || length >= responseBytesMax) break;
  }
  if (status === null) throw new Error("the server sent no HTTP/1.x status line");
  return { kind: "responded", status: Number(status[1]), mismatch: "unexpected body" };
}
