// A store for express-rate-limit: `rateLimit({ limit, windowMs, store: etcdStore(client, "limits/") })`.
export function etcdStore(client, prefix) {
  let rule;
  return {
    prefix,
    init({ limit, windowMs }) {
      if (typeof limit !== "number") throw new TypeError("this store needs a fixed limit: use one limiter per limit");
      rule = { limit, windowMs };
    },
    async increment(key) {
      const { isAllowed, remaining, resetsAt } = await client.rateLimit(prefix + key, rule);
      return { totalHits: rule.limit - remaining + (isAllowed ? 0 : 1), resetTime: resetsAt };
    },
    async decrement(key) {
      await client.rateLimit(prefix + key, { ...rule, cost: -1 });
    },
    async resetKey(key) {
      await client.delete({ prefix: `${prefix}${key}@` });
    },
  };
}
