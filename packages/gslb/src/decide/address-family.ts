export * from "../names/address-family.ts";
