import type { FaultedEvent, EventFault } from "@meridian/controller/faults";
import type { ArmedFault, LabEvent } from "../lab-state.ts";
import { parseEventLine, type EventLine } from "./event-line.ts";

/** A fault that was injected into a watch event, with its log code. */
export interface WireIncident {
  readonly code: Extract<LabEvent, { readonly version: number; readonly ms: number }>["code"];
  readonly event: EventLine;
  readonly ms: number;
}

/** Describes an injected fault for the log. Returns `undefined` if the line is not an object event. */
export function wireIncident({ fault, line, over }: FaultedEvent): WireIncident | undefined {
  const event = parseEventLine(line);
  if (event === undefined) return undefined;
  switch (fault.do) {
    case "break":
      return { code: "eventLost", event, ms: 0 };
    case "drop":
      return { code: "eventLostSilently", event, ms: 0 };
    case "double":
      return { code: "eventDoubled", event, ms: 0 };
    case "delay":
      return { code: over ? "eventDelivered" : "eventDelayed", event, ms: fault.ms };
  }
}

/** Converts an armed fault to the form that `FaultyHttp` takes. */
export function eventFault({ fault, ms }: ArmedFault): EventFault {
  switch (fault) {
    case "lose":
      return { do: "break" };
    case "loseSilently":
      return { do: "drop" };
    case "double":
      return { do: "double" };
    case "delay":
      return { do: "delay", ms };
  }
}
