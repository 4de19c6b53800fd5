import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { startContainer, type Container, type ContainerOptions } from "../../test/support/container.ts";
import type { Image } from "../../test/support/image.ts";
import { AnswerProbe } from "../gslb/answer-probe.ts";
import { machineMs } from "../gslb/cluster-protocol.ts";
import { dnsPort, targetOf } from "../gslb/fleet-addresses.ts";
import type { Figure } from "../report/sample.ts";
import type { FootprintFleet } from "./footprint-fleet.ts";
import { peerTag } from "./image-cluster.ts";

export const startFigures: readonly Figure[] = [
  { key: "answerMs", title: "first correct answer, ms", digits: 0, compared: true },
  { key: "startCpuSeconds", title: "CPU s until then", digits: 2, compared: false },
  { key: "peerQueries", title: "peer queries until then", digits: 0, compared: false },
  { key: "peakMiB", title: "cgroup peak, MiB", digits: 0, compared: false },
  { key: "peakRssMiB", title: "peak RSS, MiB", digits: 0, compared: true },
  { key: "anonymousMiB", title: "final anonymous memory, MiB", digits: 0, compared: false },
  { key: "idleMillicores", title: "idle CPU, millicores", digits: 0, compared: false },
];

export interface StartPlan {
  readonly image: Image;
  readonly container: ContainerOptions;
  /** How long the operator must keep running without a write, after it has written every status. */
  readonly settleMs: number;
  /** How long to measure idle CPU after that. If unset, it is not measured. */
  readonly idleMs?: number;
}

const mebibyte = 2 ** 20;
const timeoutMs = 120_000;

/** Starts the operator, waits until it answers every host and has written every status, and stops it. */
export async function measureStart(fleet: FootprintFleet, plan: StartPlan): Promise<Record<string, number>> {
  const queriesBefore = await fleet.peerQueries();
  await using container = await startContainer(plan.image, plan.container);
  try {
    const values = await firstAnswer(fleet, container);
    values["peerQueries"] = (await fleet.peerQueries()) - queriesBefore;
    await untilAnswered(fleet, [...Array(fleet.gslbs).keys()]);
    for (const deadline = machineMs() + timeoutMs; !(await fleet.hasAllStatuses()); await sleep(2_000))
      if (!container.running || machineMs() > deadline) throw new Error("some Gslbs got no status");
    await fleet.scrape();
    await untilSettled(fleet, plan.settleMs);
    if (plan.idleMs !== undefined)
      values["idleMillicores"] = await millicoresDuring(container, async () => {
        await fleet.scrape();
        await sleep(plan.idleMs);
      });
    return { ...values, ...(await memoryFigures(container)) };
  } catch (error) {
    throw await containerFailure(container, error);
  } finally {
    await container.stop();
  }
}

/** Adds the container's log to an error, and names an OOM kill as the cause if there was one. */
export async function containerFailure(container: Container, error: unknown): Promise<Error> {
  const reason = (await container.memory()).oomKills > 0 ? "OOM-killed at the memory limit" : String(error);
  const state = container.running ? "still running" : "exited";
  return new Error(`${reason} (${state})\n${container.log().slice(-1_000)}`, { cause: error });
}

export async function millicoresDuring(
  container: Container,
  period: () => Promise<unknown>,
): Promise<number> {
  const [before, startMs] = [await cpuSeconds(container), machineMs()];
  await period();
  return (((await cpuSeconds(container)) - before) * 1e6) / (machineMs() - startMs);
}

/** The floor for any Node program in this image: one socket that returns a fixed answer. */
export async function measureBareNode(fleet: FootprintFleet, image: Image): Promise<Record<string, number>> {
  const script = `const socket = dgram.createSocket("udp4", (query, { port, address }) => {
    query[7] = 1;
    socket.send([query, Buffer.from("${targetOf(peerTag)}".split("."))], port, address);
  }).bind(${dnsPort}, "${fleet.address}")`;
  await using container = await startContainer(image, { command: ["node", "-e", script] });
  return { ...(await firstAnswer(fleet, container)), ...(await memoryFigures(container)) };
}

export async function firstAnswer(
  fleet: FootprintFleet,
  container: Container,
): Promise<Record<string, number>> {
  const startedMs = machineMs();
  const [answeredMs] = await untilAnswered(fleet, [fleet.gslbs - 1]);
  return { answerMs: answeredMs! - startedMs, startCpuSeconds: await cpuSeconds(container) };
}

/** A new peer key changes every status and decisions annotation. Those writes must not count towards a later run. */
async function untilSettled(fleet: FootprintFleet, settleMs: number): Promise<void> {
  for (const deadline = machineMs() + timeoutMs; machineMs() < deadline;) {
    const before = await fleet.resourceVersions();
    await sleep(settleMs);
    if ((await fleet.resourceVersions()) === before) return;
  }
  throw new Error("the operator keeps writing");
}

/** Waits until the hosts are answered with one cluster's address, and returns when each first was. */
export async function untilAnswered(
  { address }: FootprintFleet,
  hosts: readonly number[],
  tag: string = peerTag,
): Promise<readonly number[]> {
  using probe = new AnswerProbe();
  const wanted = hosts.map((index) => ({ address, index, target: targetOf(tag), isReady: true }));
  return await probe.until(wanted, { intervalMs: 10, timeoutMs });
}

async function cpuSeconds({ pid }: Container): Promise<number> {
  // utime and stime, in ticks of 10 ms: see proc_pid_stat(5).
  const fields = (await readFile(`/proc/${pid}/stat`, "utf8")).split(") ")[1]!.split(" ");
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

export async function memoryFigures(container: Container): Promise<Record<string, number>> {
  const { peakBytes, anonymousBytes } = await container.memory();
  const status = await readFile(`/proc/${container.pid}/status`, "utf8");
  return {
    peakMiB: peakBytes / mebibyte,
    anonymousMiB: anonymousBytes / mebibyte,
    peakRssMiB: Number(/^VmHWM:\s+(\d+)/m.exec(status)?.[1]) / 1024,
  };
}
