import { protobuf } from "@meridian/controller/protobuf";
import { describeConformance } from "../../support/controller-suite/conformance-group.ts";
import { informers } from "../../support/controller-suite/informers.ts";
import { OurServer } from "./our-server.ts";
import { skipsOfOurServer } from "../../support/controller-suite/skips.ts";
import { controllerSuite } from "../../support/controller-suite/suite.ts";

describeConformance(
  { name: "our API server", open: () => OurServer.start(), skips: skipsOfOurServer },
  controllerSuite,
);

describeConformance(
  {
    name: "our API server, which answers protobuf requests in JSON",
    open: () => OurServer.start({ wireFormat: protobuf }),
    skips: {},
  },
  [informers],
);
