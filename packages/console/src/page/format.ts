export const number = (value: number): string => value.toLocaleString("en");

/** The local time, with the date unless that is today. */
export function time(at: string | number): string {
  const date = new Date(at);
  const today = date.toDateString() === new Date().toDateString();
  return date.toLocaleString("en-GB", { timeStyle: "medium", dateStyle: today ? undefined : "medium" });
}
