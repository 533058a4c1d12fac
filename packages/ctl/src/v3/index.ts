export { rootCommand as etcdctlCommand, runEtcdctl } from "./etcdctl.ts";
export { checkV2Data, warnOfLeftOut } from "./left-out.ts";
export { ProgressLine } from "./progress-line.ts";
export { defaultRevisionBump } from "./replica.ts";
export { readKeyFile } from "./sources/file-source.ts";
