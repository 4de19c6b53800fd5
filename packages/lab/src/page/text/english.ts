import { englishThemeText } from "@meridian/web/internal/page";
import { labLimits } from "../../lab-state.ts";
import { count, englishSentence } from "./english-log.ts";
import { fromTo } from "./from-to.ts";
import type { Messages } from "./messages.ts";

/** The page in English. */
export const english: Messages = {
  language: "en",
  title: "Informer lab",
  tagline: "An API server, informer caches that copy it, and watches that you can break.",
  skipToLab: "Skip to the lab",
  languageLabel: "Language",
  ...englishThemeText,

  connecting: "Connecting to the lab…",
  away: (since) => `The lab server is unreachable. Showing the state as of ${since}. Reconnecting…`,
  reset: "Start over",
  commandErrorTitle: "Command failed.",
  dismiss: "Close",
  serverAway: "The server is not responding. Nothing was changed.",
  refusal: ({ about, code }) => {
    switch (code) {
      case "BadCommand":
        return `The command has an invalid field: “${about}”.`;
      case "NoSuchCopy":
        return `${about} no longer exists.`;
      case "NoSuchPod":
        return `${about} is not in this copy.`;
      case "TooMany":
        return about === "copies"
          ? `The lab is limited to ${labLimits.copies} copies.`
          : `The lab is limited to ${labLimits.pods} Pods.`;
      case "Unavailable":
        return about === "busy"
          ? "The lab is busy. Try again in a moment."
          : "The lab could not reach its API server.";
    }
  },

  aboutTitle: "About this lab",
  about: [
    "A controller needs to know the current state of the cluster. Polling often would overload the API server, and polling rarely would make the controller slow. So it uses an informer: the informer lists all objects once, keeps a copy in a local cache, and then receives only the changes over a long-lived connection called a watch.",
    "“The truth” is the API server, and each copy is the cache of a real informer. Nothing is simulated: the Pod objects are stored in that server, and each copy follows it through its own watch, which you can cut.",
  ],
  aboutMore: "What this means for controllers",
  lessons: [
    [
      "Reads are free",
      "Reading from the cache sends no request to the API server, so a controller can afford to recount everything on every reconcile.",
    ],
    [
      "A cache can be stale",
      "While the watch is down, no events arrive. The cache still holds deleted Pods and is missing new ones.",
    ],
    [
      "History is limited",
      "The API server keeps only recent changes. An informer that was disconnected for too long gets 410 Gone and must list everything again (a relist).",
    ],
    [
      "Reconcile state, not events",
      "The cache converges on the latest state even if events are dropped, duplicated or delayed. A controller that acts on current state rather than on individual events (level-triggered) converges too.",
    ],
    [
      "Updates carry a resourceVersion",
      "An update based on a stale cache would overwrite newer changes. The API server compares resourceVersions and rejects it (optimistic concurrency).",
    ],
  ],

  story: {
    title: "Guided tour",
    begin: "Start the tour",
    hide: "Close the tour",
    invitation:
      "Eight short steps show why controllers use caches, how a cache goes stale, and why that is safe. Starting the tour resets the lab.",
    stepsLabel: "Tour steps",
    stepOf: (step, steps) => `Step ${step} of ${steps}`,
    tried: "done",
    back: "Back",
    next: "Next",
    seenLabel: "What you saw",
    late: "The delayed event is on its way. It takes five seconds.",
    waiting: "Waiting for the result. If nothing happens, another action may have interfered:",
    again: "Restart this step",
    ending:
      "What to try next: stall a watch, drop an event silently, or add a second copy and point the controller at it.",
    steps: {
      differences: {
        title: "List once, then watch",
        text: "The informer has listed all Pods and opened a watch. Create a Pod: only that change is sent.",
        seen: "The copy reached the same version as the server, and the server still counts only one list.",
      },
      reading: {
        title: "Reads are free",
        text: "A controller reads its cache constantly. Read the copy 100 times and check the server's counters.",
        seen: "The server's counters did not change. Every read was served from the cache.",
      },
      cut: {
        title: "A cache goes stale",
        text: "Cut the watch, then delete one Pod and update another twice. The API server moves on without the copy.",
        seen: "The copy has not changed. It still holds the deleted Pod and shows the other with its old image. Its lag grows, and anything that reads it gets stale data.",
      },
      caughtUp: {
        title: "Resuming the watch",
        text: "Reconnect. The history still holds every missed change, so the informer resumes the watch from its last resourceVersion.",
        seen: "The copy caught up without another list. The Pod that was updated twice shows its latest state; the intermediate state no longer matters.",
      },
      tooOld: {
        title: "Disconnected too long",
        text: "Cut the watch, make more writes than the history holds, then reconnect.",
        seen: "The server no longer had the missed changes and returned 410 Gone, so the informer listed everything again. The list and relist counters each rose by one.",
      },
      staleWrite: {
        title: "Updating from a stale cache",
        text: "Cut the watch and update a Pod. Then send another update, based on the copy's outdated version of that Pod.",
        seen: "The server compared resourceVersions and returned 409 Conflict. A client with a stale cache can be wrong, but its update cannot overwrite a newer one.",
      },
      controller: {
        title: "A controller trusts its cache",
        text: "The controller keeps three Pods by counting them in the copy. Cut the watch and delete a Pod: it still counts three and does nothing. Then reconnect.",
        seen: "The controller did nothing while its cache was stale, and replaced the Pod once the cache caught up. It did not need to remember an event; it simply counted again.",
      },
      faults: {
        title: "Dropped, duplicated, delayed",
        text: "Delete a Pod three times, each time with a different fault in the delivery of the watch event.",
        seen: "Each time, the controller got back to three Pods. A level-triggered controller needs changes to arrive eventually, not exactly once or on time.",
      },
    },
    moves: {
      create: "Create a Pod",
      read: "Read the copy 100 times",
      cut: "Cut the watch",
      deleteFirst: "Delete a Pod",
      changeTwice: "Update a Pod twice",
      connect: "Reconnect",
      overflow: "Overflow the history",
      changeOnce: "Update a Pod",
      sendFromCopy: "Update it from the copy",
      startController: "Start the controller",
      loseAndDelete: "Drop a delete event",
      doubleAndDelete: "Duplicate one",
      delayAndDelete: "Delay one by 5 s",
    },
  },

  score: {
    title: "Version timeline",
    caption: "Recent writes and which copies have received them",
    who: "Version",
    cell: {
      created: "created",
      changed: "updated",
      deleted: "deleted",
      forgotten: "compacted",
      has: "received",
      unseen: "not received yet",
      lost: "missed and compacted",
      takenOut: "dropped silently",
      future: "",
      other: "",
    },
    legend: [
      ["created", "created"],
      ["changed", "updated"],
      ["deleted", "deleted"],
      ["forgotten", "compacted (no longer in the history)"],
      ["has", "received by the copy"],
      ["unseen", "not received, still in the history"],
      ["lost", "missed and compacted"],
      ["takenOut", "dropped silently"],
    ],
  },

  truth: "The truth",
  truthNote: "The API server: the only authoritative state.",
  version: (version) => `version ${version}`,
  versionShort: (version) => `v${version}`,
  pods: "Pods",
  noPods: "No Pods.",
  create: "Create a Pod",
  change: "Update",
  delete: "Delete",
  onPod: (action, name) => `${action} ${name}`,
  history: "History",
  historyLength: "Writes kept",
  bounds: (min, max) => `(${min}–${max})`,
  historyEmpty: "The history is empty.",
  forgotten: (version) => `compacted up to version ${version}`,
  compact: "Compact the history",
  changes: { created: "created", changed: "updated", deleted: "deleted" },
  by: ({ user, who }) => ({ page: "you", lab: "the lab", controller: "controller", other: user })[who],
  counters: "Requests to the server",
  counterNames: {
    fullReads: "lists",
    watches: "watches",
    watchesOpen: "open now",
    resyncs: "relists",
    expired: "410 Gone",
    events: "events",
    reads: "cache reads",
  },

  copies: "Copies (informer caches)",
  noCopies: "No copies. Add one to start an informer.",
  addCopy: "Add a copy",
  removeCopy: "Remove",
  noVersion: "not synced",
  wire: (wire, connected) => {
    if (wire === "cut") return "watch cut";
    if (wire === "silent") return connected ? "watch stalled, still looks open" : "watch stalled";
    return connected ? "watch open" : "connecting";
  },
  fresh: "Up to date",
  stale: "Stale",
  behind: (versions) => `${count(versions, "version")} behind`,
  differs: "differs from the server",
  confirmed: (seconds) => (seconds === null ? "never confirmed" : `last confirmed ${seconds} s ago`),
  outlook: {
    fresh: "This cache matches the API server.",
    differences: "The missed changes are still in the history, so the watch can resume.",
    everything: "Some missed changes were compacted, so the informer must relist.",
    heldBack: "Events are being held back in transit.",
    differs:
      "An event was dropped silently, and the informer cannot detect that. A relist or another change to the same Pod will fix it.",
    catchingUp: "The missed changes are on their way.",
  },
  podMark: { older: "outdated", gone: "deleted on server", missing: "not cached yet" },
  cut: "Cut the watch",
  silence: "Stall the watch",
  connect: "Reconnect",
  nextEvent: "Disrupt the next event",
  lose: "Drop",
  loseSilently: "Drop silently",
  double: "Duplicate",
  delay: (seconds) => `Delay ${seconds} s`,
  armed: (fault) =>
    ({
      lose: "The next event will be dropped and the connection will break.",
      loseSilently: "The next event will be dropped without the informer noticing.",
      double: "The next event will be delivered twice.",
      delay: "The next event will be delayed.",
    })[fault],
  heldBack: (events) => `${count(events, "event")} held back`,
  read: (times) => `Read ${times} times`,
  readResult: ({ fullReads, pods, times, watches }) =>
    `${count(times, "read")} of ${count(pods, "Pod")}. Server: lists ${fromTo(...fullReads)}, watches ${fromTo(...watches)}.`,
  copyPods: "Cached Pods",
  sendChange: "Update",
  sendChangeLabel: (name, copy) => `Update ${name} from ${copy}`,
  actionOn: (action, copy) => `${action}: ${copy}`,

  controller: "Controller",
  controllerNote: "Maintains a number of Pods, like a ReplicaSet. It reads only from its cache.",
  controllerMark: "written by the controller",
  trusts: "Cache",
  wants: "Replicas",
  start: "Start",
  stop: "Stop",
  running: "running",
  stopped: "stopped",
  thought: (thought) => {
    const { actual, behind, copy, decides, desired, seen, state, version } = thought;
    if (state === "stopped") return "The controller is not running.";
    if (state === "never") return "Waiting for the first reconcile.";
    const decision = {
      nothing: "so it does nothing",
      create: "so it creates one",
      delete: "so it deletes one",
    }[decides];
    const belief = `It counts ${count(seen, "Pod")} in ${copy} (version ${version}) and wants ${desired}, ${decision}.`;
    if (state === "right") return `${belief} Its cache is up to date.`;
    const lag = behind > 0 ? `Its cache is ${count(behind, "version")} behind` : "Its cache is out of sync";
    return `${belief} ${lag}: the server has ${count(actual, "Pod")}.`;
  },
  controllerCounters: { counts: "reconciles", writes: "writes", refusals: "rejected" },

  log: "What happened",
  logNote: "Newest first.",
  logEmpty: "Nothing has happened yet.",
  sentence: englishSentence,
  more: (sentences) => `${count(sentences, "other line")} in the log.`,
  footer: "This page makes requests only to the server that it was loaded from.",
};
