export { freePort, freePorts } from "@meridian/meridian/internal/testdata/free-port";
