export { nodeArchives } from "./node-archives.ts";
export { nodeDataFiles } from "./node-data-files.ts";
export { nodeProvisioning } from "./node-provisioning.ts";
