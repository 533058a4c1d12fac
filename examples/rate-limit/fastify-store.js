// A store for @fastify/rate-limit: `app.register(rateLimit, { max, timeWindow, store: etcdStore(client, "limits/") })`.
export function etcdStore(client, prefix) {
  return class Store {
    incr(key, callback, windowMs, limit) {
      client.rateLimit(prefix + key, { limit, windowMs }).then(({ isAllowed, remaining, resetsAt }) => {
        callback(null, { current: limit - remaining + (isAllowed ? 0 : 1), ttl: resetsAt - Date.now() });
      }, callback);
    }

    // A route with a limit of its own is counted separately.
    child({ routeInfo: { method = "", url = "" } }) {
      return new (etcdStore(client, `${prefix}${method}${url}/`))();
    }
  };
}
