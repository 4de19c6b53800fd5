import type { LabCommand, LabCommandAnswer } from "../../lab-commands.ts";

/** Sends a command to the lab. Resolves with the response, even a refusal, and rejects if the server is unreachable. */
export async function sendCommand(command: LabCommand): Promise<LabCommandAnswer> {
  const response = await fetch("lab/commands", {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(command),
  });
  return (await response.json()) as LabCommandAnswer;
}
