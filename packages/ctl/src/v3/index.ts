export { runEtcdctl } from "./etcdctl.ts";
export { ProgressLine } from "./progress-line.ts";
export { defaultRevisionBump } from "./replica.ts";
