import { WorkSlices } from "@meridian/dns";

/** Reads the clock after every step, because one record set of a peer can take milliseconds. */
export class RecordSlices extends WorkSlices {
  override step(): Promise<void> | undefined {
    return this.pause();
  }
}
