/** Whether `candidate` is newer than `current` (RFC 1982 §3.2). False for serials 2^31 apart, which have no order. */
export function isNewerSerial(candidate: number, current: number): boolean {
  const ahead = (candidate - current) >>> 0;
  return ahead > 0 && ahead < 0x8000_0000;
}

/** Returns `wanted` if it is newer than `current`, otherwise `current` + 1, so that the serial never decreases. */
export function nextSerial(current: number, wanted?: number): number {
  return wanted !== undefined && isNewerSerial(wanted, current) ? wanted >>> 0 : (current + 1) >>> 0;
}
