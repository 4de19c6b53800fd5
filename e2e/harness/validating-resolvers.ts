import { writeFile } from "node:fs/promises";
import path from "node:path";
import { output } from "../../test/support/command.ts";
import { namedConfig, unboundConfig } from "../../test/support/resolver-config.ts";

/** A stub zone, its server, and the trust anchor for validating it. */
export interface TrustedZone {
  readonly zone: string;
  readonly server: string;
  /** The trust anchor: `zone` or a zone below it, with its DS records in presentation format. */
  readonly anchor: { readonly zone: string; readonly ds: readonly string[] };
}

/** A validating resolver on port 53 of a loopback address. */
export interface ValidatingResolver {
  readonly command: string;
  readonly address: string;
  /** Writes the configuration and returns the arguments that run it in the foreground. */
  configure(folder: string, trusted: TrustedZone): Promise<readonly string[]>;
}

/** Two independent DNSSEC validators: Unbound and BIND. */
export const validatingResolvers: readonly ValidatingResolver[] = [
  {
    command: "unbound",
    address: "127.0.98.1",
    async configure(folder, { zone, server, anchor }) {
      const file = path.join(folder, "unbound.conf");
      const settings = [
        "val-log-level: 2",
        'module-config: "validator iterator"',
        ...anchor.ds.map((ds) => `trust-anchor: "${anchor.zone}. DS ${ds}"`),
      ];
      await writeFile(
        file,
        unboundConfig({ folder, address: this.address, port: 53 }, { zone, server, settings }),
      );
      return ["-d", "-c", file];
    },
  },
  {
    command: "named",
    address: "127.0.98.2",
    async configure(folder, { zone, server, anchor }) {
      await output("ip", ["address", "add", `${this.address}/32`, "dev", "lo"]); // named listens only on assigned addresses
      const file = path.join(folder, "named.conf");
      const anchors = anchor.ds.map((ds) => {
        const [tag, algorithm, digestType, digest] = ds.split(" ");
        return `"${anchor.zone}" static-ds ${tag} ${algorithm} ${digestType} "${digest}";`;
      });
      const config = namedConfig(
        { folder, address: this.address, port: 53 },
        {
          settings: ["max-udp-size 4096; dnssec-validation yes;"],
          statements: [
            `trust-anchors { ${anchors.join(" ")} };`,
            `zone "${zone}" { type static-stub; server-addresses { ${server}; }; };`,
          ],
        },
      );
      await writeFile(file, config);
      return ["-g", "-n", "1", "-c", file];
    },
  },
];
