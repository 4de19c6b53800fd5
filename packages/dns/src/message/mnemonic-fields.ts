import { badField, readInteger, uint16, uint8, type RdataField } from "./rdata-field.ts";

/** A DNSSEC algorithm (RFC 4034 appendix A.1), with BIND's spellings as well as IANA's. */
export const algorithm: RdataField = withMnemonics(8, {
  RSAMD5: 1,
  DH: 2,
  DSA: 3,
  RSASHA1: 5,
  NSEC3DSA: 6,
  DSANSEC3SHA1: 6,
  NSEC3RSASHA1: 7,
  RSASHA1NSEC3SHA1: 7,
  RSASHA256: 8,
  RSASHA512: 10,
  ECCGOST: 12,
  ECDSAP256SHA256: 13,
  ECDSA256: 13,
  ECDSAP384SHA384: 14,
  ECDSA384: 14,
  ED25519: 15,
  ED448: 16,
  INDIRECT: 252,
  PRIVATEDNS: 253,
  PRIVATEOID: 254,
});

export const digestType: RdataField = withMnemonics(8, { SHA1: 1, SHA256: 2, GOST: 3, SHA384: 4 });

/** RFC 4398 §2.1. */
export const certificateType: RdataField = withMnemonics(16, {
  PKIX: 1,
  SPKI: 2,
  PGP: 3,
  IPKIX: 4,
  ISPKI: 5,
  IPGP: 6,
  ACPKIX: 7,
  IACPKIX: 8,
  URI: 253,
  OID: 254,
});

/** An integer field that also accepts mnemonics. It is always written as a number. */
export function withMnemonics(bits: 8 | 16, mnemonics: Readonly<Record<string, number>>): RdataField {
  return {
    ...(bits === 8 ? uint8 : uint16),
    fromText(words, writer) {
      const value = readMnemonic(words.next("a number").text, bits, mnemonics);
      if (bits === 8) writer.uint8(value);
      else writer.uint16(value);
    },
  };
}

/** Reads a number or a mnemonic, ignoring case and hyphens. @throws DnsError `BadRecord` */
export function readMnemonic(
  text: string,
  bits: 8 | 16,
  mnemonics: Readonly<Record<string, number>>,
): number {
  if (!/^[a-z]/i.test(text)) return readInteger(text, bits);
  const value = mnemonics[text.toUpperCase().replaceAll("-", "")];
  if (value === undefined) throw badField(text, "is not an integer or a known mnemonic; write the number");
  return value;
}
