export { Counters } from "./counters.ts";
export {
  type IncrementOptions,
  increment,
  type RateLimitOptions,
  type RateLimitResult,
  rateLimit,
} from "./increment.ts";
