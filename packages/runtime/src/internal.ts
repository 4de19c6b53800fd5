// For Meridian's other packages. These exports can change in any release.

export { printable } from "./printable.ts";
