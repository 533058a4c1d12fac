export { eventChecks } from "./event-checks.ts";
