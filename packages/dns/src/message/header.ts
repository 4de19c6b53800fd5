/** Size of the message header (RFC 1035 §4.1.1). */
export const headerOctets = 12;

export const opcode = { query: 0, notify: 4, update: 5 } as const;

/** The rcodes that the code refers to (IANA DNS parameters). `codes.ts` has the full table of names. */
export const rcode = {
  noError: 0,
  formErr: 1,
  servFail: 2,
  nxDomain: 3,
  notImp: 4,
  refused: 5,
  yxDomain: 6,
  yxRRset: 7,
  nxRRset: 8,
  notAuth: 9,
  notZone: 10,
  badVers: 16,
  badCookie: 23,
} as const;
