export { type BusyClient, busiestClients, type ClientTraffic } from "./busiest-clients.ts";
