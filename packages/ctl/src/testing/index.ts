/** Exports support for tests of other packages, as `@etcd-ts/ctl/testing`. */
export { runEtcdutl } from "../utl/index.ts";
export { type CommandLine, type Outcome, runInProcess } from "./run-in-process.ts";
