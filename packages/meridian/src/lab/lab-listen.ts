import type { Endpoint } from "@meridian/runtime";

/** Where the playground serves the console and the lab. `default` is `labEndpoint`, or a free port if that one is in use. */
export type LabListen = Endpoint | "default" | "off";

export const labEndpoint: Endpoint = { address: "127.0.0.1", port: 8090 };
