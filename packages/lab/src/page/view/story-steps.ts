import type { LabCommand } from "../../lab-commands.ts";
import type { LabEvent, LabEventCode, LabLogEntry, LabState } from "../../lab-state.ts";
import { copyOutlook } from "./copy-outlook.ts";

/** The steps of the story, in order. */
export type StoryStepId =
  "differences" | "reading" | "cut" | "caughtUp" | "tooOld" | "staleWrite" | "controller" | "faults";

/** The actions that the user takes in the steps. */
export type StoryMoveId =
  | "create"
  | "read"
  | "cut"
  | "deleteFirst"
  | "changeTwice"
  | "connect"
  | "overflow"
  | "changeOnce"
  | "sendFromCopy"
  | "startController"
  | "loseAndDelete"
  | "doubleAndDelete"
  | "delayAndDelete";

/** One button of the story. */
export interface StoryMove {
  readonly id: StoryMoveId;
  /** The commands to send. Every move must work from any state of the lab. */
  readonly commands: (state: LabState) => readonly LabCommand[];
}

/** The parts of the lab's state that a step shows next to its buttons. */
export type StoryEvidence = "pods" | "counts" | "refusal" | "thought";

/** The current step, and the moves that the user has made in it. */
export interface StoryPlace {
  readonly index: number;
  readonly tried: readonly StoryMoveId[];
}

/** One step: its moves, and the log events that show that they took effect. */
export interface StoryStep {
  readonly id: StoryStepId;
  readonly moves: readonly StoryMove[];
  readonly shows: readonly StoryEvidence[];
  /** The events that the log must contain in this order, not necessarily adjacent. */
  readonly signs: readonly ((event: LabEvent) => boolean)[];
}

/** Whether the log contains the step's expected events. */
export function stepSeen(step: StoryStep, log: readonly LabLogEntry[]): boolean {
  let next = 0;
  for (const { event } of log) if (step.signs[next]?.(event) === true) next++;
  return next >= step.signs.length;
}

/** Whether all earlier moves of the step are done. A step only works if its moves are made in order. */
export function isMoveDue(step: StoryStep, move: StoryMove, tried: readonly StoryMoveId[]): boolean {
  return step.moves.slice(0, step.moves.indexOf(move)).every(({ id }) => tried.includes(id));
}

/** The commands that reconnect the copy, so that a step can be repeated. */
export function connectAgain(state: LabState): readonly LabCommand[] {
  return withCopy(state, { do: "connect", copy: copyOf(state) });
}

const code =
  (...codes: readonly LabEventCode[]) =>
  (event: LabEvent): boolean =>
    codes.includes(event.code);
const written = code("podCreated", "podChanged", "podDeleted");

/** The copy that the story is about. */
const copyOf = (state: LabState): string => state.copies[0]?.name ?? "copy-1";
const withCopy = (state: LabState, ...commands: readonly LabCommand[]): readonly LabCommand[] =>
  state.copies.length === 0 ? [{ do: "addCopy" }, ...commands] : commands;
/** Picks a Pod to change, preferring one that the copy also has. */
const podOf = (state: LabState): string | undefined => {
  const held = new Set(state.copies[0]?.pods.map(({ name }) => name));
  return (state.truth.pods.find(({ name }) => held.has(name)) ?? state.truth.pods[0])?.name;
};
const changes = (state: LabState, times: number): readonly LabCommand[] => {
  const name = podOf(state) ?? "web-1";
  const change: LabCommand = { do: "change", name };
  return [
    ...(podOf(state) === undefined ? [{ do: "create", name } as const] : []),
    ...Array.from({ length: times }, () => change),
  ];
};
const deletion = (state: LabState): readonly LabCommand[] => {
  const name = podOf(state) ?? "web-1";
  return [...(podOf(state) === undefined ? [{ do: "create", name } as const] : []), { do: "delete", name }];
};

const cut: StoryMove = {
  id: "cut",
  commands: (state) => withCopy(state, { do: "cut", copy: copyOf(state) }),
};
const connect: StoryMove = {
  id: "connect",
  commands: connectAgain,
};
/** If the steps were taken out of order and the copy has nothing to catch up on, it is first made to miss a write. */
const catchUp: StoryMove = {
  id: "connect",
  commands: (state) => {
    const [copy] = state.copies;
    if (copy !== undefined && copyOutlook(copy, state) === "differences") return connectAgain(state);
    const missed = [{ do: "cut", copy: copyOf(state) } as const, ...changes(state, 1)];
    return [...connectAgain(state), ...missed, { do: "connect", copy: copyOf(state) }];
  },
};
/** Faults need an open wire, and the controller must be running to recreate the Pod. */
const faultAndDelete = (state: LabState, fault: LabCommand): readonly LabCommand[] => [
  ...connectAgain(state),
  ...(state.controller.running ? [] : [startController(state)]),
  fault,
  ...deletion(state),
];
const startController = (state: LabState): LabCommand => ({
  do: "startController",
  copy: copyOf(state),
  desired: 3,
});

/** The guided tour: why copies are useful, how they go stale, and why that is safe. */
export const storySteps: readonly StoryStep[] = [
  {
    id: "differences",
    moves: [{ id: "create", commands: (state) => withCopy(state, { do: "create" }) }],
    shows: ["pods", "counts"],
    signs: [code("everythingRead"), code("podCreated")],
  },
  {
    id: "reading",
    moves: [
      {
        id: "read",
        commands: (state) => withCopy(state, { do: "readCopy", copy: copyOf(state), times: 100 }),
      },
    ],
    shows: ["counts"],
    signs: [code("copyRead")],
  },
  {
    id: "cut",
    moves: [
      cut,
      { id: "deleteFirst", commands: deletion },
      { id: "changeTwice", commands: (state) => changes(state, 2) },
    ],
    shows: ["pods"],
    signs: [code("wireCut"), code("podDeleted"), code("podChanged"), code("podChanged")],
  },
  {
    id: "caughtUp",
    moves: [catchUp],
    shows: ["pods", "counts"],
    signs: [code("wireCut"), written, code("caughtUp")],
  },
  {
    id: "tooOld",
    moves: [
      cut,
      { id: "overflow", commands: (state) => changes(state, state.truth.historyMax + 1) },
      connect,
    ],
    shows: ["pods", "counts"],
    signs: [code("wireCut"), code("tooOld"), code("everythingRead")],
  },
  {
    id: "staleWrite",
    moves: [
      cut,
      { id: "changeOnce", commands: (state) => changes(state, 1) },
      {
        id: "sendFromCopy",
        commands: (state) => {
          const name = state.copies[0]?.pods.find(({ mark }) => mark === "older")?.name ?? podOf(state);
          return name === undefined ? [] : [{ do: "staleWrite", copy: copyOf(state), name }];
        },
      },
      connect,
    ],
    shows: ["pods", "refusal"],
    signs: [code("staleWriteRefused"), code("wireConnected")],
  },
  {
    id: "controller",
    moves: [
      { id: "startController", commands: (state) => [...connectAgain(state), startController(state)] },
      cut,
      { id: "deleteFirst", commands: deletion },
      connect,
    ],
    shows: ["pods", "thought"],
    signs: [
      code("controllerStarted"),
      code("wireCut"),
      code("podDeleted"),
      code("wireConnected"),
      code("controllerActed"),
    ],
  },
  {
    id: "faults",
    moves: [
      {
        id: "loseAndDelete",
        commands: (state) => faultAndDelete(state, { do: "loseEvent", copy: copyOf(state) }),
      },
      {
        id: "doubleAndDelete",
        commands: (state) => faultAndDelete(state, { do: "doubleEvent", copy: copyOf(state) }),
      },
      {
        id: "delayAndDelete",
        commands: (state) => faultAndDelete(state, { do: "delayEvent", copy: copyOf(state), ms: 5_000 }),
      },
    ],
    shows: ["pods", "thought"],
    signs: [code("eventLost"), code("eventDoubled"), code("eventDelivered"), code("controllerActed")],
  },
];
