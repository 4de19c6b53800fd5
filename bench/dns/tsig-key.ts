/** The TSIG key for all updates. It is not a real secret, since it is only used on loopback. */
export const benchKey: { readonly name: string; readonly algorithm: string; readonly secret: string } = {
  name: "bench-key",
  algorithm: "hmac-sha256",
  secret: Buffer.from("meridian bench, 32 octets of key").toString("base64"),
};
