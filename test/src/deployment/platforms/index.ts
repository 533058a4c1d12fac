export { unpackRelease } from "./release-files.ts";
export { debian, npmPackages } from "./tools.ts";
