import type { HistoryRecord, LabEvent, Writer } from "../../lab-state.ts";
import { fromTo } from "./from-to.ts";

/** One line of the log, in English. */
export function englishSentence(event: LabEvent): string {
  switch (event.code) {
    case "started":
      return `The lab started. The history keeps the last ${count(event.historyMax, "write")}.`;
    case "podCreated":
      return `${writer(event.by)} created ${event.name}: version ${event.version}.`;
    case "podChanged":
      return `${writer(event.by)} updated ${event.name}: version ${event.version}.`;
    case "podDeleted":
      return `${writer(event.by)} deleted ${event.name}: version ${event.version}.`;
    case "pageRefused":
      return `The server rejected your request to ${event.action === "change" ? "update" : event.action} ${event.name}: ${answer(event)}.`;
    case "copyAdded":
      return `${event.copy} was added.`;
    case "copyRemoved":
      return `${event.copy} was removed.`;
    case "everythingRead": {
      const read = `${count(event.pods, "Pod")} at version ${event.version}`;
      return {
        first: `${event.copy} listed ${read} and opened a watch from there.`,
        tooOld: `${event.copy} relisted ${read} because its watch could not resume.`,
        other: `${event.copy} relisted ${read} as a precaution.`,
      }[event.why];
    }
    case "wireCut":
      return `The watch for ${event.copy} was cut${at(event.version)}. It receives no further events.`;
    case "wireSilent":
      return `The watch for ${event.copy} stalled${at(event.version)}. The connection looks open, but no events arrive.`;
    case "wireConnected":
      return event.behind === 0
        ? `The watch for ${event.copy} reconnected. Nothing was missed.`
        : `The watch for ${event.copy} reconnected. The copy is ${count(event.behind, "version")} behind.`;
    case "caughtUp":
      return event.changes === 0
        ? `${event.copy} resumed its watch from version ${event.toVersion}. It had missed nothing.`
        : `${event.copy} resumed its watch and caught up: ${count(event.changes, "change")}, from version ${event.fromVersion} to ${event.toVersion}. No relist was needed.`;
    case "tooOld":
      return `${event.copy} tried to watch from version ${event.version}, but the history is compacted up to version ${event.oldestResumable}: 410 Gone.`;
    case "compacted":
      return `The history was compacted up to version ${event.oldestResumable}. Any copy behind that version must relist.`;
    case "historyMaxSet":
      return `The history now keeps ${count(event.historyMax, "write")}.`;
    case "copyRead": {
      const { after, before } = event;
      const quiet = before.fullReads === after.fullReads && before.watches === after.watches;
      const counted = `lists ${fromTo(before.fullReads, after.fullReads)}, watches ${fromTo(before.watches, after.watches)}`;
      return `${event.copy} was read ${count(event.times, "time")}, ${count(event.pods, "Pod")} each. Server: ${counted}. ${quiet ? "No read reached the server" : "The increase was not caused by these reads"}.`;
    }
    case "staleWriteRefused": {
      const sent = `An update of ${event.name} was sent from ${event.copy}, based on version ${event.sentVersion}`;
      return event.currentVersion === null
        ? `${sent}. The Pod no longer exists, so the server rejected it: ${answer(event)}.`
        : `${sent}. The Pod is now at version ${event.currentVersion}, so the server rejected it: ${answer(event)}. It would have overwritten a change that the copy had not seen.`;
    }
    case "staleWriteAccepted":
      return `An update of ${event.name} from ${event.copy} was accepted because version ${event.sentVersion} was still current. The Pod is now at version ${event.version}.`;
    case "faultArmed":
      return {
        lose: `The next event for ${event.copy} will be dropped and the connection will break.`,
        loseSilently: `The next event for ${event.copy} will be dropped silently and the connection will stay open.`,
        double: `The next event for ${event.copy} will be delivered twice.`,
        delay: `The next event for ${event.copy} will be delayed by ${seconds(event.ms)}.`,
      }[event.fault];
    case "eventLost":
      return `${capital(eventText(event))} was dropped and the connection to ${event.copy} broke, so the informer knows to reconnect.`;
    case "eventLostSilently":
      return `${capital(eventText(event))} was dropped silently on its way to ${event.copy}. Neither side can detect this.`;
    case "eventDoubled":
      return `${capital(eventText(event))} reached ${event.copy} twice. The duplicate has no effect.`;
    case "eventDelayed":
      return `${capital(eventText(event))} is delayed by ${seconds(event.ms)} on its way to ${event.copy}.`;
    case "eventDelivered":
      return `${capital(eventText(event))} reached ${event.copy}, ${seconds(event.ms)} late.`;
    case "controllerStarted":
      return `The controller now reads from ${event.copy} and wants ${count(event.desired, "Pod")}.`;
    case "controllerStopped":
      return `The controller stopped.`;
    case "controllerActed": {
      const did = event.action === "create" ? "created" : "deleted";
      return `The controller counted ${count(event.seen, "Pod")} in ${event.copy}, wanted ${event.desired} and ${did} ${event.name}.${stale(event)}`;
    }
    case "controllerRefused":
      return `The controller tried to ${event.action} ${event.name}, but the server rejected the request: ${answer(event)}.${stale(event)} It will reconcile again.`;
  }
}

function writer(by: Writer): string {
  if (by.who === "page") return "You";
  if (by.who === "lab") return "The lab";
  return by.who === "controller" ? "The controller" : `Another program (${by.user})`;
}

function answer(refused: { readonly status: number; readonly reason: string }): string {
  return `${refused.status} ${refused.reason}`.trim();
}

function at(version: number | null): string {
  return version === null ? " before its first list" : ` at version ${version}`;
}

function stale({ behind, copy }: { readonly behind: number; readonly copy: string }): string {
  return behind === 0 ? "" : ` ${copy} was ${count(behind, "version")} behind.`;
}

function eventText(event: Omit<HistoryRecord, "by">): string {
  return `the event “${event.name} ${event.change === "changed" ? "updated" : event.change}” (version ${event.version})`;
}

function capital(text: string): string {
  return text.slice(0, 1).toUpperCase() + text.slice(1);
}

function seconds(ms: number): string {
  return `${ms / 1000} s`;
}

/** `1 Pod`, `2 Pods`. */
export function count(number: number, noun: string): string {
  return `${number} ${noun}${number === 1 ? "" : "s"}`;
}
