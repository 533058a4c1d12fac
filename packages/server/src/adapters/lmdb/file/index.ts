export { BackgroundWriter } from "./background-writer.ts";
export { DataFileBuilder } from "./data-file-builder.ts";
export { DataFileReader } from "./data-file-reader.ts";
export { FileLookup } from "./file-lookup.ts";
export { elsewhereBytes, metaPages, nodeBytesMax, nodeHeadBytes, pageHeadBytes, placeBytes } from "./format.ts";
export { loadLeaves, loadPages } from "./load-pages.ts";
export type { OverflowCheck } from "./overflow-check.ts";
