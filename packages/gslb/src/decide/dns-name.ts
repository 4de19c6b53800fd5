export * from "../names/dns-name.ts";
