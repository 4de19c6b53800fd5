import { describeClock } from "../testdata/contracts/clock-contract.ts";
import { describeDisk } from "../testdata/contracts/disk-contract.ts";
import { describeHttp } from "../testdata/contracts/http-contract.ts";
import { describeRandom } from "../testdata/contracts/random-contract.ts";
import { describeStreams } from "../testdata/contracts/stream-contract.ts";
import { describeTcp } from "../testdata/contracts/tcp-contract.ts";
import { describeUdp } from "../testdata/contracts/udp-contract.ts";
import { nodeSubject } from "./testdata/node-subject.ts";
import { createTestCertificates } from "./testdata/test-certificates.ts";

const certificates = await createTestCertificates();

describeClock(nodeSubject);
describeRandom(nodeSubject);
describeDisk(nodeSubject);
describeUdp(nodeSubject);
describeTcp(nodeSubject);
describeStreams(nodeSubject);
describeHttp(nodeSubject, { name: "HTTP/1.1 in the clear" });
describeHttp(nodeSubject, {
  name: "HTTP/2 over TLS",
  serverTls: certificates.server,
  clientTls: { caPem: certificates.caPem },
});
