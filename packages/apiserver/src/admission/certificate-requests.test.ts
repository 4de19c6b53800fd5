import assert from "node:assert/strict";
import { test } from "node:test";
import { TestApi } from "../testdata/test-api.ts";

/** The subject is CN=a, O=system:masters. */
const masters = `-----BEGIN CERTIFICATE REQUEST-----
MIGkMFgCAQAwJTEKMAgGA1UEAwwBYTEXMBUGA1UECgwOc3lzdGVtOm1hc3RlcnMw
KjAFBgMrZXADIQAuhH/Lnn1kUA65PNdkGnmeW0Fba9SnhUpAAEgJ85EnIaAAMAUG
AytlcANBAAZQgPZn7fZS8zr3jBj/d/VITPke8J/JkG0JhoJYH+KdUY7eUgDEcy3b
mfyVvFal+mPJ2lrssO5odCjTrjJA8wM=
-----END CERTIFICATE REQUEST-----
`;

/** The subject is CN=system:masters, O=a. */
const ordinary = `-----BEGIN CERTIFICATE REQUEST-----
MIGkMFgCAQAwJTEXMBUGA1UEAwwOc3lzdGVtOm1hc3RlcnMxCjAIBgNVBAoMAWEw
KjAFBgMrZXADIQB9yvVYKmh6lVMqAq1s3yxsRZORg8C50hd/ZRlcsQ3hfKAAMAUG
AytlcANBAC53/OVLJWeRnWe6ZrJWPDuHsW574Vd6KlIgVDvy//W0Ouydpq5cDeiX
Jv0HgItWrGH77OYUN/rWP71Cz8ViCgE=
-----END CERTIFICATE REQUEST-----
`;

test("a client certificate for system:masters cannot be requested", async () => {
  await using api = await TestApi.start();
  const statusOf = async (pem: string, signerName: string): Promise<number> => {
    const { status } = await api.post("/apis/certificates.k8s.io/v1/certificatesigningrequests", {
      metadata: { generateName: "a" },
      spec: { request: btoa(pem), signerName, usages: ["client auth"] },
    });
    return status;
  };
  const client = "kubernetes.io/kube-apiserver-client";
  assert.equal(await statusOf(masters, client), 403);
  assert.equal(await statusOf(masters.replace("\n", "\nComment: x\n\n"), client), 403);
  assert.equal(await statusOf(masters, "example.com/other"), 201);
  assert.equal(await statusOf(ordinary, client), 201);
});
