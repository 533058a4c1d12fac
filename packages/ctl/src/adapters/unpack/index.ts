export { spool } from "./spool.ts";
export { unzipped } from "./unzip.ts";
