import protobuf from "protobufjs";

/** The fields of etcd's v3 API that this backend uses. Enums are written as their numbers. */
const schema = `
  syntax = "proto3";
  message Header { int64 revision = 3; }
  message KeyValue { string key = 1; int64 createRevision = 2; int64 modRevision = 3; bytes value = 5; }

  message RangeRequest { string key = 1; string rangeEnd = 2; int64 limit = 3; int64 revision = 4; bool countOnly = 9; }
  message RangeResponse { Header header = 1; repeated KeyValue kvs = 2; bool more = 3; int64 count = 4; }

  message Compare { int32 target = 2; string key = 3; oneof operand { int64 modRevision = 6; } string rangeEnd = 64; }
  message Put { string key = 1; bytes value = 2; }
  message Delete { string key = 1; }
  message Operation { oneof request { Put put = 2; Delete delete = 3; } }
  message TxnRequest { repeated Compare compare = 1; repeated Operation success = 2; }
  message TxnResponse { Header header = 1; bool succeeded = 2; }

  message CompactRequest { int64 revision = 1; }
  message CompactResponse { Header header = 1; }

  message StatusRequest {}
  message StatusResponse { string version = 2; }

  message WatchCreate { string key = 1; string rangeEnd = 2; int64 startRevision = 3; bool fragment = 8; }
  message WatchProgress {}
  message WatchRequest { oneof request { WatchCreate create = 1; WatchProgress progress = 3; } }
  message Event { int32 type = 1; KeyValue kv = 2; }
  message WatchResponse {
    Header header = 1; bool created = 3; bool canceled = 4; string cancelReason = 6; bool fragment = 7;
    repeated Event events = 11;
  }
`;

/** The value of `Compare.target` that selects the modification revision. */
const modRevisionTarget = 2;
/** The value of `Event.type` for a deletion. */
export const deleteEvent = 1;

interface Response {
  readonly header: { readonly revision: number };
}

export interface KeyValue {
  readonly key: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly value: Uint8Array;
}

/** One key, or the keys from `key` up to but excluding `rangeEnd`. */
export interface KeyRange {
  readonly key: string;
  readonly rangeEnd?: string;
}

export interface RangeRequest extends KeyRange {
  readonly limit?: number;
  /** Defaults to the latest. */
  readonly revision?: number;
  readonly countOnly?: boolean;
}

export interface RangeResponse extends Response {
  readonly kvs: readonly KeyValue[];
  readonly more: boolean;
  readonly count: number;
}

export type Operation =
  | { readonly put: { readonly key: string; readonly value: Uint8Array } }
  | { readonly delete: { readonly key: string } };

/** A condition on every key in a range. A key that does not exist has revision 0. */
export interface Condition extends KeyRange {
  readonly modRevision: number;
}

export interface TxnResponse extends Response {
  readonly succeeded: boolean;
}

export type WatchRequest =
  | { readonly create: KeyRange & { readonly startRevision: number; readonly fragment: boolean } }
  | { readonly progress: object };

/** A response that has no events and is neither `created` nor `canceled` is a progress notification. */
export interface WatchResponse extends Response {
  readonly created: boolean;
  readonly canceled: boolean;
  readonly cancelReason: string;
  /** The next response continues this one, possibly within a revision. */
  readonly fragment: boolean;
  readonly events: readonly { readonly type: number; readonly kv: KeyValue }[];
}

/** A gRPC method with its codecs. */
export interface Method<Request, Result> {
  readonly path: string;
  readonly encode: (request: Request) => Buffer;
  readonly decode: (bytes: Buffer) => Result;
}

const { root } = protobuf.parse(schema);

function method<Request extends object, Result>(service: string, name: string): Method<Request, Result> {
  const request = root.lookupType(`${name}Request`);
  const response = root.lookupType(`${name}Response`);
  return {
    path: `/etcdserverpb.${service}/${name}`,
    encode: (message) => request.encode(message).finish() as Buffer,
    decode: (bytes) => response.toObject(response.decode(bytes), { longs: Number, defaults: true }) as Result,
  };
}

export const rangeMethod: Method<RangeRequest, RangeResponse> = method("KV", "Range");
export const compactMethod: Method<{ readonly revision: number }, Response> = method("KV", "Compact");
export const statusMethod: Method<object, { readonly version: string }> = method("Maintenance", "Status");
export const watchMethod: Method<WatchRequest, WatchResponse> = method("Watch", "Watch");
export const txnMethod: Method<TxnRequest, TxnResponse> = method("KV", "Txn");

export interface TxnRequest {
  readonly compare: readonly (Condition & { readonly target: number })[];
  readonly success: readonly Operation[];
}

export function txnRequest(condition: Condition, operations: readonly Operation[]): TxnRequest {
  return { compare: [{ target: modRevisionTarget, ...condition }], success: operations };
}
