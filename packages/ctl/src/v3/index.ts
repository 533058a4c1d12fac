export { rootCommand as etcdctlCommand } from "./all-commands.ts";
export { runEtcdctl } from "./etcdctl.ts";
export { checkV2Data, warnOfLeftOut } from "./left-out.ts";
export { ProgressLine } from "./progress-line.ts";
export { readKeyFile } from "./sources/file-source.ts";
