/**
 * The command line tools as functions, for callers that provide their own shell.
 */
export { ExitError, type Shell } from "./ports/index.ts";
export { runEtcdctl } from "./run-etcdctl.ts";
