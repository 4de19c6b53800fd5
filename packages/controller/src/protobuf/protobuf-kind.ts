import { apiVersionOf, type KubeObject, type ListMeta, type ResourceType, type Status } from "@meridian/kube";
import { builtInKinds, MessageDecoder, type MessageDescription } from "@meridian/kube/built-in";
import type { ObjectFormat, ObjectReading, ObjectSpan } from "../client/object-reading.ts";
import { unknownFields } from "../client/unknown-fields.ts";
import type { RawWatchEvent, WireFormatOfKind, WireReader } from "../client/wire-format.ts";
import { ControllerError } from "../controller-error.ts";
import { EnvelopeReader } from "./envelope-reader.ts";
import { ManagedFieldsRemover } from "./managed-fields-remover.ts";
import { ProtobufListReader } from "./protobuf-list-reader.ts";
import { ProtobufReading } from "./protobuf-reading.ts";
import { ProtobufWatchReader } from "./protobuf-watch-reader.ts";
import { ResponseCursor } from "./response-cursor.ts";

/** The protobuf wire format for one built-in kind. */
export class ProtobufKind implements WireFormatOfKind {
  readonly mediaType = "application/vnd.kubernetes.protobuf";
  readonly #type: ResourceType;
  readonly #apiVersion: string;
  readonly #message: MessageDescription;
  readonly #decoder = new MessageDecoder();
  readonly #cursor = new ResponseCursor();
  readonly #format: ObjectFormat;

  constructor(type: ResourceType, message: MessageDescription) {
    const remover = new ManagedFieldsRemover();
    this.#type = type;
    this.#apiVersion = apiVersionOf(type);
    this.#message = message;
    this.#format = {
      decode: (bytes, start, end) => this.#object(bytes, start, end),
      withoutManagedFields: (reading) => remover.remove(reading),
    };
  }

  listReader(onItem: (item: ObjectReading) => void): WireReader<ListMeta> {
    return new ProtobufListReader({
      apiVersion: this.#apiVersion,
      kind: `${this.#type.kind}List`,
      reading: this.#reading(),
      onItem,
      readListMeta: (bytes, start, end) =>
        this.#read("meta/v1.ListMeta", { octets: bytes, start, end }) as ListMeta,
    });
  }

  watchReader(onEvent: (event: RawWatchEvent | undefined) => "stop" | void): WireReader<void> {
    return new ProtobufWatchReader({
      apiVersion: this.#apiVersion,
      kind: this.#type.kind,
      reading: this.#reading(),
      onEvent,
      readObject: (bytes, start, end) => this.#object(bytes, start, end),
      readStatus: (bytes, start, end) => this.#status({ octets: bytes, start, end }),
    });
  }

  readStatus(body: Uint8Array): Status {
    const bytes = Buffer.from(body.buffer, body.byteOffset, body.length);
    const cursor = this.#cursor;
    cursor.reset(bytes, 0, bytes.length);
    const envelope = new EnvelopeReader({ apiVersion: "v1", kind: "Status" });
    envelope.open(cursor);
    if (!envelope.isOfKind) throw new ControllerError("MalformedResponse", "the response is not a Status");
    const { start, end } = envelope;
    return this.#status({ octets: bytes, start, end });
  }

  #reading(): ProtobufReading {
    return new ProtobufReading(this.#format, { namespaced: this.#type.namespaced });
  }

  #object(bytes: Buffer, start: number, end: number): KubeObject {
    this.#cursor.reset(bytes, start, end);
    const decoded = this.#decoder.decode(this.#message, this.#cursor);
    if (decoded.unknownFields > 0) {
      Object.assign(decoded.value, { [unknownFields]: decoded.unknownFields });
    }
    return decoded.value as unknown as KubeObject;
  }

  #status(span: ObjectSpan): Status {
    return { kind: "Status", apiVersion: "v1", ...(this.#read("meta/v1.Status", span) as object) } as Status;
  }

  #read(message: string, { octets: bytes, start, end }: ObjectSpan): unknown {
    this.#cursor.reset(bytes, start, end);
    return this.#decoder.decode(builtInKinds.message(message), this.#cursor).value;
  }
}
