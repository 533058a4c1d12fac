/** Exports support for tests of other packages, as `@etcd-ts/ctl/testing`. */
export { type CommandLine, type Outcome, runInProcess } from "./run-in-process.ts";
