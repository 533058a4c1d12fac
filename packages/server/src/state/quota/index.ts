export { canonicalLimitName, defaultLimitName, isBareName, namePrefixes, newLimitName } from "./limit-names.ts";
export { declareQuotaMetrics } from "./quota-metrics.ts";
export {
  checkQuotaChange,
  entryKindOf,
  type QuotaRules,
  QuotaStore,
  quotaKeyPrefix,
  readQuotaRules,
} from "./quota-store.ts";
export { UsageScanner } from "./usage-scanner.ts";
