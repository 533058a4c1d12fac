export { runEtcdctl } from "./etcdctl.ts";
export { ProgressLine } from "./progress-line.ts";
export { defaultRevisionBump } from "./replica.ts";
export { readKeyFile } from "./sources/file-source.ts";
