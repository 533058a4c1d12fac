export { fromHex, recordedEntries, toHex } from "./recorded-entries.ts";
