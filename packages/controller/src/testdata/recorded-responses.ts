import { recordedResponsesText } from "./recorded-responses-text.ts";

/** A kube-apiserver 1.36 response, recorded in both formats. */
export interface RecordedResponse<J> {
  readonly json: J;
  readonly protobuf: Uint8Array;
}

export interface RecordedObject {
  readonly metadata: { readonly name?: string; readonly resourceVersion?: string };
  readonly [field: string]: unknown;
}

export interface RecordedEvent {
  readonly type: string;
  readonly object: RecordedObject;
}

export interface RecordedList {
  readonly metadata: { readonly resourceVersion: string };
  readonly items: readonly RecordedObject[];
}

/** kube-apiserver responses to the same requests in JSON and protobuf, byte for byte. */
export interface RecordedResponses {
  readonly lists: Readonly<Record<"configMaps" | "deployments" | "leases", RecordedResponse<RecordedList>>>;
  /** An update, a create and a delete. */
  readonly watch: RecordedResponse<readonly RecordedEvent[]>;
  /** A streaming list and its closing bookmark. */
  readonly stream: RecordedResponse<readonly RecordedEvent[]>;
  /** The only event of a watch from an expired version. */
  readonly expired: RecordedResponse<readonly RecordedEvent[]>;
  /** The body of a 400. */
  readonly refusal: RecordedResponse<object>;
}

export const recordedResponses: RecordedResponses = JSON.parse(
  recordedResponsesText,
  (name, value: unknown) =>
    name === "protobuf" ? new Uint8Array(Buffer.from(value as string, "base64")) : value,
) as RecordedResponses;
