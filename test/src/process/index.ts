export { EtcdProcess, freshDirectory } from "./etcd-process.ts";
export { makeCa, makeCert } from "./make-certificates.ts";
export { runPage } from "./run-page.ts";
