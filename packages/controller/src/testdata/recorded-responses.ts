import { recordedAnswersText } from "./recorded-responses-text.ts";

/** A kube-apiserver 1.36 response, recorded in both formats. */
export interface RecordedAnswer<J> {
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
export interface RecordedAnswers {
  readonly lists: Readonly<Record<"configMaps" | "deployments" | "leases", RecordedAnswer<RecordedList>>>;
  /** An update, a create and a delete. */
  readonly watch: RecordedAnswer<readonly RecordedEvent[]>;
  /** A streaming list and its closing bookmark. */
  readonly stream: RecordedAnswer<readonly RecordedEvent[]>;
  /** The only event of a watch from an expired version. */
  readonly expired: RecordedAnswer<readonly RecordedEvent[]>;
  /** The body of a 400. */
  readonly refusal: RecordedAnswer<object>;
}

export const recordedAnswers: RecordedAnswers = JSON.parse(recordedAnswersText, (name, value: unknown) =>
  name === "protobuf" ? new Uint8Array(Buffer.from(value as string, "base64")) : value,
) as RecordedAnswers;
