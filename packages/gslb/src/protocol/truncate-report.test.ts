import assert from "node:assert/strict";
import { test } from "node:test";
import { sealedReportText } from "../decide/traffic/private-targets.ts";
import { hostReportText, parseHostReport } from "./host-report.ts";
import { reportCipher } from "./sealed-report.ts";
import { reportSize, truncateReport } from "./truncate-report.ts";

const host = "app.cloud.example.com";
const cipher = reportCipher(new Uint8Array(32));
const options = { truncate: (list: readonly string[]) => list.slice(0, 1), geoTags: ["eu", "us"], cipher };
const addresses = { A: ["10.0.0.1", "10.0.0.2", "192.0.2.1", "192.0.2.2"], AAAA: [] };
const sealed = sealedReportText(host, { phase: "steady", served: 1, addresses, targets: addresses }, cipher);

test("a truncated report keeps the standing and both families, and loses what has no effect", () => {
  const standing = {
    phase: "waiting",
    since: 5_000,
    share: 20,
    served: 3,
    isHealthy: true,
    lacksBackend: true,
  } as const;
  const text = hostReportText(host, {
    ...standing,
    addresses: { A: ["192.0.2.2", "192.0.2.1"], AAAA: ["2001:db8::1", "2001:db8::2"] },
    dropped: ["US", "us", "other"],
    waits: { eu: 7_000, other: 0 },
  });
  assert.equal(
    truncateReport(`${text} "unknown=1"`, options),
    hostReportText(host, {
      ...standing,
      addresses: { A: ["192.0.2.1"], AAAA: ["2001:db8::1"] },
      dropped: ["US"],
      waits: { eu: 7_000 },
    }),
  );
});

test("private targets stay sealed, and internal and external clients each keep one", () => {
  const text = truncateReport(sealed, options);
  assert.doesNotMatch(text, /10\.0\.0/);
  assert.deepEqual(parseHostReport(cipher.open(text)!).targets?.A, ["10.0.0.1", "192.0.2.1"]);
  assert.doesNotMatch(truncateReport(sealed, { ...options, cipher: undefined }), /sealed/);
});

test("a sealed report with four addresses costs nothing extra", () => {
  assert.equal(reportSize(sealed.length), reportSize(0));
});
