export { unpackRelease } from "./release-files.ts";
