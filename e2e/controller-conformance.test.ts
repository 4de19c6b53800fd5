import { describeConformance } from "../test/support/controller-suite/conformance-group.ts";
import { controllerSuite } from "../test/support/controller-suite/suite.ts";
import { realControlPlaneAbsence } from "../test/support/real-control-plane.ts";
import { RealServer } from "./harness/real-server.ts";

// Runs the controller library's full conformance suite against a real kube-apiserver, with no skips.
describeConformance(
  {
    name: "kube-apiserver",
    open: () => RealServer.start(),
    skips: {},
    absence: await realControlPlaneAbsence(),
  },
  controllerSuite,
);
