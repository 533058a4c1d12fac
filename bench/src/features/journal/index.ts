export { startDatabase } from "./database.ts";
export { Deployment, journalServers } from "./deployment.ts";
