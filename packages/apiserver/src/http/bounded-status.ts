import type { Status, StatusCause } from "@meridian/kube";

const causesMax = 100;
const messageLengthMax = 32 * 1024;
const detailLengthMax = 2 * 1024;

/** Shortens a `Status`. Errors quote the request, often several times, so they could be far larger than it. */
export function boundedStatus(status: Status): Status {
  const { message, details } = status;
  return {
    ...status,
    ...(message !== undefined && { message: shortened(message, messageLengthMax) }),
    ...(details !== undefined && {
      details: {
        ...details,
        ...(details.name !== undefined && { name: shortened(details.name, detailLengthMax) }),
        ...(details.causes !== undefined && { causes: details.causes.slice(0, causesMax).map(boundedCause) }),
      },
    }),
  };
}

function boundedCause(cause: StatusCause): StatusCause {
  const { field, message } = cause;
  return {
    ...cause,
    ...(field !== undefined && { field: shortened(field, detailLengthMax) }),
    ...(message !== undefined && { message: shortened(message, detailLengthMax) }),
  };
}

/** Omits the middle, because a message starts with the field and ends with the rule. */
function shortened(text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return text;
  const half = lengthMax / 2;
  return `${text.slice(0, half)}[${text.length - lengthMax} characters omitted]${text.slice(-half)}`;
}
