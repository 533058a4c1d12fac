export { runDays } from "./day-run.ts";
export { comparisonTable, summaryOf } from "./day-tables.ts";
export { nodeLeaseLoad } from "./node-lease-load.ts";
export { ordinaryLoad } from "./ordinary-load.ts";
