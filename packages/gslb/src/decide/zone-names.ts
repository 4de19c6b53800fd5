export * from "../names/zone-names.ts";
