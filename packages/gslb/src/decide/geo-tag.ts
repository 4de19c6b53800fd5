export * from "../names/geo-tag.ts";
