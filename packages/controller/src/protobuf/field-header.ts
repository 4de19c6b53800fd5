import { wireTypes } from "@meridian/kube/built-in";
import { ControllerError } from "../controller-error.ts";

/** Maximum size of a field header: a tag followed by a length or a varint. */
export const headBytesMax = 15;

/** The tag and byte range of a field in a stream. */
export class FieldHeader {
  tag = 0;
  bodyAt = 0;
  bodyEnd = 0;
  #at = 0;

  /** Reads the header at `at`. Returns false if it is incomplete. @throws ControllerError `MalformedResponse` */
  read(bytes: Buffer, at: number, end: number): boolean {
    this.#at = at;
    this.tag = this.#size(bytes, end);
    if (this.tag < 0) return false;
    const wireType = this.tag & 7;
    if (wireType === wireTypes.delimited) {
      const length = this.#size(bytes, end);
      if (length < 0) return false;
      this.bodyAt = this.#at;
      this.bodyEnd = this.#at + length;
      return true;
    }
    this.bodyAt = this.#at;
    this.bodyEnd = this.#at + this.#lengthOf(wireType, bytes, end);
    return this.bodyEnd > this.bodyAt;
  }

  /** The size of a fixed-width or varint value, or 0 if the varint is incomplete. */
  #lengthOf(wireType: number, bytes: Buffer, end: number): number {
    if (wireType === wireTypes.fixed64) return 8;
    if (wireType === wireTypes.fixed32) return 4;
    if (wireType !== wireTypes.varint) throw malformed(`unsupported wire type ${wireType}`);
    for (let length = 1; length <= 10; length++) {
      if (this.#at + length > end) return 0;
      if ((bytes[this.#at + length - 1] as number) < 0x80) return length;
    }
    throw malformed("varint is too long");
  }

  /** Reads a tag or a length. Returns -1 if it is incomplete. */
  #size(bytes: Buffer, end: number): number {
    let value = 0;
    let factor = 1;
    for (let count = 0; count < 5; count++) {
      if (this.#at >= end) return -1;
      const byte = bytes[this.#at++] as number;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
      factor *= 0x80;
    }
    throw malformed("varint is too long");
  }
}

const malformed = (why: string): ControllerError =>
  new ControllerError("MalformedResponse", `invalid protobuf between objects: ${why}`);
