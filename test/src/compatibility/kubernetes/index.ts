export { ApiServer } from "./api-server.ts";
export { ConfigMapLoad } from "./config-map-load.ts";
export { etcdctlAsRoot, prepareMutualTls } from "./mutual-tls.ts";
