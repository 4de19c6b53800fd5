import { datapaths, type Datapath } from "@meridian/dns/service/node";
import type { StorageKind } from "../../apiserver/open-storage.ts";
import { parseStorageKind } from "../../apiserver/storage-option.ts";
import { lastText, type Invocation } from "../../cli/command.ts";
import { parseEndpoint } from "../../cli/endpoint-option.ts";
import { OptionReader } from "../../cli/option-values.ts";
import type { LabListen } from "../../lab/lab-listen.ts";
import { clusterNames } from "../fleet-layout.ts";
import { dataFolder } from "./data-option.ts";

export interface UpOptions {
  readonly clusterCount: number;
  readonly folder: string;
  readonly storage: StorageKind;
  /** Assigned to the clusters in rotation. */
  readonly datapaths: readonly Datapath[];
  readonly dnsPort?: number | undefined;
  readonly singleAddress: boolean;
  readonly examples: boolean;
  readonly restart: boolean;
  readonly lab: LabListen;
}

/** Parses the options of `meridian up`. @throws MeridianError `Usage` that lists every problem */
export function parseUpOptions(invocation: Invocation): UpOptions {
  const reader = new OptionReader();
  const storage = parseStorageKind(invocation, reader);
  const dnsPort = reader.integer(invocation, "port", { min: 1, max: 65_000 });
  const options: UpOptions = {
    clusterCount: reader.integer(invocation, "clusters", { min: 1, max: clusterNames.length }) ?? 3,
    folder: dataFolder(invocation),
    storage,
    datapaths: (lastText(invocation, "datapath") ?? "dgram")
      .split(",")
      .map((text) => reader.oneOf(text, "datapath", datapaths) ?? "dgram"),
    singleAddress: invocation.switches.has("single-address"),
    examples: !invocation.switches.has("no-examples"),
    restart: !invocation.switches.has("no-restart"),
    lab: parseLab(invocation, reader),
    dnsPort,
  };
  reader.finish();
  return options;
}

function parseLab(invocation: Invocation, reader: OptionReader): LabListen {
  const text = lastText(invocation, "lab");
  const off = invocation.switches.has("no-lab");
  if (off && text !== undefined) reader.problem("--lab cannot be combined with --no-lab");
  if (off) return "off";
  return text === undefined ? "default" : (parseEndpoint(text, reader, { option: "--lab" }) ?? "off");
}
