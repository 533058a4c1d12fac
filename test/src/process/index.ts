export { EtcdProcess, endAll, freshDirectory } from "./etcd-process.ts";
export { makeCa, makeCert } from "./make-certificates.ts";
