import { createCipheriv, createDecipheriv, createHmac, hkdfSync } from "node:crypto";
import { stringsOf, txtData, valuesOf } from "./txt-data.ts";

/** Encrypts the part of a host's report that only peers with the key may read. Anyone can query the record itself. */
export interface ReportCipher {
  /** @returns TXT strings to append to the public report */
  seal(text: string): string;
  /** `undefined` if the report has no sealed part, or one that was made with another key. */
  open(report: string): string | undefined;
}

const nonceBytes = 12;
const tagBytes = 16;
/** Base 64 characters per TXT string. */
const chunks = /.{1,240}/g;

/**
 * AES-256-GCM, with keys that are derived from the peer key. The nonce is an HMAC of the text, so that replicas and
 * restarts publish equal records for equal reports, and different texts never share a nonce.
 */
export function reportCipher(peerSecret: Uint8Array): ReportCipher {
  const keys = Buffer.from(hkdfSync("sha256", peerSecret, "", "meridian host report", 64));
  const [key, nonceKey] = [keys.subarray(0, 32), keys.subarray(32)];
  return {
    seal(text) {
      const nonce = createHmac("sha256", nonceKey).update(text).digest().subarray(0, nonceBytes);
      const cipher = createCipheriv("aes-256-gcm", key, nonce);
      const sealed = Buffer.concat([nonce, cipher.update(text), cipher.final(), cipher.getAuthTag()]);
      return txtData(
        sealed
          .toString("base64")
          .match(chunks)!
          .map((chunk) => `sealed=${chunk}`),
      );
    },
    open(report) {
      const sealed = Buffer.from(valuesOf(stringsOf(report), "sealed").join(""), "base64");
      if (sealed.length < nonceBytes + tagBytes) return undefined;
      const decipher = createDecipheriv("aes-256-gcm", key, sealed.subarray(0, nonceBytes));
      decipher.setAuthTag(sealed.subarray(-tagBytes));
      try {
        return Buffer.concat([
          decipher.update(sealed.subarray(nonceBytes, -tagBytes)),
          decipher.final(),
        ]).toString();
      } catch {
        return undefined;
      }
    },
  };
}

export function hasSealedPart(report: string = ""): boolean {
  return report.includes('"sealed=');
}
