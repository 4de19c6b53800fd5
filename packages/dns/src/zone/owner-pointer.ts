import { headerOctets } from "../message/header.ts";

/** Offset of the QNAME in every message. The owner of each precompiled record points here. */
export const questionNameAt: number = headerOctets;

/** The compression pointer to the QNAME (RFC 1035 §4.1.4). */
export const ownerPointer: number = 0xc000 | questionNameAt;
