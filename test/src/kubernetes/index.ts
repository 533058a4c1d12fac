export { ApiServer } from "./api-server.ts";
export { ConfigMapLoad } from "./config-map-load.ts";
