import { WireCursor } from "@meridian/kube/built-in";
import { ControllerError } from "../controller-error.ts";

/** Reads a protobuf response. Its methods throw ControllerError `MalformedResponse`. */
export class ResponseCursor extends WireCursor<Buffer> {
  constructor() {
    super(Buffer.alloc(0));
  }

  override broken(why: string): ControllerError {
    return new ControllerError("MalformedResponse", super.broken(why).message);
  }
}
