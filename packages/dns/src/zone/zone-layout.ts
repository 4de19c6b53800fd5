/**
 * The layout of a zone in shared memory. All references are word indexes. Published blocks are immutable except where
 * noted, and the writer frees a block when it replaces it.
 *
 * For the zone `p.test` with `www A 192.0.2.1, 192.0.2.2`: the header points to a hash table, and the slot for
 * `www.p.test` points to a node. The node holds the name, its parent `p.test` and a content block. The block holds one
 * set (RRset), whose 32-byte body is copied into responses unchanged.
 */

/** Word offsets in the header. The origin, in wire format, starts at `origin`. */
export const header = {
  /** Current size of the memory in bytes. Readers compare it with the length of their views. */
  length: 0,
  /** The seqlock counter, odd while a change is being published. A response is rebuilt if it changes meanwhile. */
  sequence: 1,
  /** The hash table: a directory of segments, which hold (hash, node) pairs. Node 0 marks an empty slot. */
  table: 2,
  /** Slots per segment minus one. The low bits of a hash select the slot. */
  mask: 3,
  apex: 4,
  /** The SOA set for negative responses, with the lower of its TTL and its minimum (RFC 2308 §3). */
  negativeSoa: 5,
  ready: 6,
  /** Number of nodes that are zone cuts, own a DNAME or are hidden. If it is 0, lookups need not check ancestors. */
  breaks: 7,
  names: 8,
  seed: 9,
  originLabels: 10,
  originLength: 11,
  /** Directory size minus one. The bits of a hash above `segmentBits` select the entry. */
  directoryMask: 12,
  /** 1 if the apex has RRSIG records: the zone was signed elsewhere and is served with its stored signatures. */
  presigned: 13,
  /** The lists of nodes that own NSEC and NSEC3 records, in canonical order (`DenialIndex`), and their lengths. */
  nsec: 14,
  nsecCount: 15,
  nsec3: 16,
  nsec3Count: 17,
  /** Number of edge entries in the hash table (`RadixTree`). If it is 0, every name that exists has a node. */
  edges: 18,
  origin: 20,
  words: 84,
} as const;

/** A hash table segment has up to 2^segmentBits slots, and exactly that many if there are several segments. */
export const segmentBits = 12;

/** Word offsets in a node of the `RadixTree`. A node ends with its lowercase name. */
export const node = {
  /** The XOR of all children, which is the child if there is only one. */
  childrenXor: 0,
  /** The nearest node above, which can be several labels away. */
  parent: 1,
  /** The node's content block, or 0. */
  content: 2,
  /** The child at or below the label `*`, or 0. */
  wildcard: 3,
  children: 4,
  /** All nodes form a doubly linked list, newest first. */
  next: 5,
  previous: 6,
  /** Name length in the low 8 bits, then `nodeFlag` bits. */
  info: 7,
  name: 8,
} as const;

export const nodeFlag = {
  /** An NS set below the apex: a zone cut. */
  cut: 0x100,
  dname: 0x200,
  /** Removed from the hash table, and kept only for snapshots. */
  dead: 0x400,
  /** Owns only NSEC3 records and their signatures, so queries treat the name as nonexistent (RFC 5155 §7.2.8). */
  hidden: 0x800,
} as const;

/** Word offsets in a content block, which holds all RRsets of one owner, stored consecutively. */
export const content = {
  /** Size of the whole block in words. */
  size: 0,
  /** Number of sets in the low 16 bits, and flags. */
  info: 1,
  sets: 2,
} as const;

export const contentFlag = {
  cname: 0x1_0000,
  dname: 0x2_0000,
  cut: 0x4_0000,
  nsec: 0x8_0000,
  nsec3: 0x10_0000,
  rrsig: 0x20_0000,
  /** Has a type other than NSEC3 and RRSIG. */
  visible: 0x40_0000,
} as const;

/**
 * Word offsets in a set (RRset). The body holds the records in wire format, each owner being a pointer to the QNAME.
 *
 * A name in RDATA that shares a suffix with the zone's origin ends in a pointer, whose value depends on the origin's
 * offset in the response. For zone `cloud.example.com` and target `ns.example.com`, the body holds `2 ns` and a
 * pointer. The patch list holds that pointer's offset and 6, the offset of `example.com` within the origin.
 */
export const set = {
  /** Type in the low 16 bits, and flags. */
  info: 0,
  /** Distance to the next set, in words. */
  size: 1,
  /** Body length in bytes (low 16 bits) and record count (high 16 bits). An empty set makes its owner exist. */
  extent: 2,
  ttl: 3,
  /** Word offset of the tail within the set (low 16 bits) and, if all records have one size, that size (high 16). */
  tail: 4,
  body: 5,
} as const;

/** Flags of a set. Those from `varied` on each mark a part of the tail. The parts are stored in this order. */
export const setFlag = {
  /** Each response starts with the next record. */
  rotates: 0x1_0000,
  /** The policy is `rotate`, even if the set cannot rotate. */
  isRotate: 0x2_0000,
  /** Records vary in size. The tail has the 16-bit body offset of each. */
  varied: 0x4_0000,
  /** A count, then one word per pointer: its body offset (low 16 bits) and its offset in the origin (high 16 bits). */
  patched: 0x8_0000,
  /** A count, then per target a word with its body offset (low 16 bits) and length (high 16 bits), and its name. */
  targets: 0x10_0000,
  /** A length, then the policy as JSON, for `recordSets`. A nested set has length 0. */
  policy: 0x100_0000,
  /** A count, then three words per group: the cumulative weight, the word offset of its set, and its tag ID or `uncounted`. */
  choice: 0x20_0000,
  /** A count, then per group its weight, its record count, and one word per record with the record's index. */
  order: 0x40_0000,
  /**
   * A word that is 1 if records are selected by tag, then the tag ID of each record. Then a count of weighted groups, and
   * per group its weight, its tag ID, and a bitmap of its records in as many words as the set's records need.
   */
  geo: 0x80_0000,
  /** The word offsets of the external set and the internal set. The body holds the external records, and may be empty. */
  split: 0x200_0000,
  /** Has no part of its own. This set or one nested in it is selected by the client's location. */
  located: 0x400_0000,
} as const;

/** Flags of the sets whose records are selected or ordered per response, other than by rotation. */
export const tailored: number = setFlag.choice | setFlag.order | setFlag.geo | setFlag.split;

/** The most levels of nested policies. */
export const policyDepthMax = 8;

/** The tag ID of a weighted group that has its own policy. */
export const uncounted = -1;
