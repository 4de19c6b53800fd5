import type { HttpResponse } from "./network.ts";

export function plainText(status: number, text: string): HttpResponse {
  const body = new TextEncoder().encode(text);
  return { status, headers: { "content-type": "text/plain; charset=utf-8" }, body };
}
