import { badField, type RdataParser } from "./rdata-field.ts";

const equator = 2 ** 31;
const altitudeBaseCm = 10_000_000;
/** Size, horizontal precision and vertical precision. */
const defaultExtents = ["1m", "10000m", "10m"];
const extentMaxCm = 9e9;

/** The whole RDATA of a LOC record (RFC 1876 §3). */
export const location: RdataParser = {
  fromText(words, writer) {
    const next = (what: string): string => words.next(what).text;
    const latitude = readAngle(next, { hemispheres: ["N", "S"], degreesMax: 90 });
    const longitude = readAngle(next, { hemispheres: ["E", "W"], degreesMax: 180 });
    const altitude = readCentimeters(next("an altitude"), -altitudeBaseCm, 2 ** 32 - 1 - altitudeBaseCm);
    writer.uint8(0);
    for (const fallback of defaultExtents) {
      const digits = String(readCentimeters(words.isAtEnd() ? fallback : next("a size"), 0, extentMaxCm));
      writer.uint8((Number(digits[0]) << 4) | (digits.length - 1));
    }
    writer.uint32(latitude);
    writer.uint32(longitude);
    writer.uint32(altitude + altitudeBaseCm);
  },
};

/** Reads `degrees [minutes [seconds]] hemisphere`. */
function readAngle(
  next: (what: string) => string,
  { hemispheres, degreesMax }: { readonly hemispheres: readonly string[]; readonly degreesMax: number },
): number {
  const form = `DEGREES [MINUTES [SECONDS]] ${hemispheres.join("|")}`;
  const parts = [next(form)];
  while (parts.length < 4 && !hemispheres.includes(parts.at(-1)!.toUpperCase())) parts.push(next(form));
  const text = parts.join(" ");
  const hemisphere = hemispheres.indexOf(parts.pop()!.toUpperCase());
  const [degrees = 0, minutes = 0, seconds = 0] = parts.map(Number);
  const milliseconds = Math.round((degrees * 3_600 + minutes * 60 + seconds) * 1_000);
  const isInRange = minutes < 60 && seconds < 60 && milliseconds <= degreesMax * 3_600_000;
  if (hemisphere < 0 || !isInRange || !/^\d+( \d+( \d+(\.\d{0,3})?)?)?$/.test(parts.join(" ")))
    throw badField(text, `is not an angle of up to ${degreesMax} degrees; write ${form}`);
  return hemisphere === 0 ? equator + milliseconds : equator - milliseconds;
}

function readCentimeters(text: string, min: number, max: number): number {
  const meters = /^([-+]?(?:\d+\.?\d{0,2}|\.\d{1,2}))m?$/i.exec(text)?.[1];
  const centimeters = Math.round(Number(meters) * 100);
  if (centimeters >= min && centimeters <= max) return centimeters;
  throw badField(text, `is not a length from ${min / 100}m to ${max / 100}m with up to two decimals`);
}
