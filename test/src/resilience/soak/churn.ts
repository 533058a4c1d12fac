/**
 * The workloads of the soak test. Each round opens its own connections, uses new key names, and checks what it reads.
 * Every second round abandons its watch, lease or v2 key, so that the member has to clean up.
 */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { json } from "node:stream/consumers";
import { EtcdClient } from "@etcd-ts/client";

const timeoutMs = 30_000;
const ttlSeconds = 20;
/** The key prefix that the user `app` has permission to access. */
export const appPrefix = "soak/";

/** PEM texts of the CA, and of a user's certificate and key. */
export interface Identity {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** The parameters of one churn round: its number, the URL of the member to use, and the users' credentials. */
export interface Round {
  readonly number: number;
  readonly url: string;
  readonly app: Identity;
  readonly root: Identity;
  /** The password of the user `app`. */
  readonly password: string;
}

/** The churn workloads, by name. Each function runs one round, and rejects if a request fails or has a wrong result. */
export const churns: Readonly<Record<string, (round: Round) => Promise<void>>> = {
  watches: (round) => withClient(round, churnWatch),
  leases: (round) => withClient(round, churnLease),
  locks: (round) => withClient(round, churnLock),
  "v2 keys": churnV2Key,
};

/**
 * Calls `use` with a client for the user `app`. It authenticates by certificate, and in every fifth round with a
 * password.
 */
async function withClient(round: Round, use: (client: EtcdClient, number: number) => Promise<void>): Promise<void> {
  const { number, url, app, password } = round;
  const login = number % 5 === 0 ? { auth: { username: "app", password } } : {};
  const client = new EtcdClient({
    endpoints: url,
    tls: app,
    namespace: appPrefix,
    connectTimeoutMs: timeoutMs,
    ...login,
  });
  const deadline = setTimeout(() => void client.close(), timeoutMs);
  try {
    await use(client, number);
  } finally {
    clearTimeout(deadline);
    await client.close();
  }
}

async function churnWatch(client: EtcdClient, number: number): Promise<void> {
  // The 64 KiB values are large enough to fill several WAL segments in an hour.
  const key = `watched/${number}`;
  const value = randomBytes(32 * 1024).toString("hex");
  const watcher = client.watch({ prefix: key });
  await watcher.started();
  const events = watcher[Symbol.asyncIterator]();
  await client.put(key, value);
  assert.ok((await events.next()).value?.value === value, `the watch missed the put of ${key}`);
  assert.equal((await client.delete(key)).deletedCount, 1);
  assert.equal((await events.next()).value?.type, "delete");
  if (number % 2 === 0) await events.return?.();
}

async function churnLease(client: EtcdClient, number: number): Promise<void> {
  const key = `leased/${number}`;
  const lease = await client.lease(ttlSeconds);
  await client.put(key, "alive", { lease });
  assert.equal((await client.get(key))?.value, "alive");
  if (number % 2 === 1) return;
  await lease.revoke();
  assert.equal(await client.get(key), undefined);
}

async function churnLock(client: EtcdClient, number: number): Promise<void> {
  const key = `count/${number}`;
  const increment = () =>
    client.withLock(`lock/${number}`, async () => {
      await client.put(key, String(Number((await client.get(key))?.value ?? 0) + 1));
    });
  await Promise.all([increment(), increment()]);
  assert.equal((await client.get(key))?.value, "2", "two holders had the lock at once");
  await client.delete(key);
}

async function churnV2Key({ number, url, root }: Round): Promise<void> {
  const call = async (method: string, query: string) => {
    const options = { ...root, method, agent: false, signal: AbortSignal.timeout(timeoutMs) };
    const sent = request(`${url}/v2/keys/soak/${number}?${query}`, options).end();
    const [response] = (await once(sent, "response")) as [IncomingMessage];
    const body = (await json(response)) as { node?: { value?: string; modifiedIndex: number } };
    assert.ok(body.node, `${method} returned ${response.statusCode}: ${JSON.stringify(body)}`);
    return body.node;
  };
  const { modifiedIndex } = await call("PUT", `value=1&ttl=${ttlSeconds}`);
  const [event] = await Promise.all([
    call("GET", `wait=true&waitIndex=${modifiedIndex + 1}`),
    call("PUT", `value=2&prevValue=1&ttl=${ttlSeconds}`),
  ]);
  assert.equal(event.value, "2");
  if (number % 2 === 0) await call("DELETE", "");
}
