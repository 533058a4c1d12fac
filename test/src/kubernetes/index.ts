export { ApiServer } from "./api-server.ts";
export { ConfigMapLoad } from "./config-map-load.ts";
export { SecureCluster, type SecureMember } from "./secure-cluster.ts";
