/**
 * The table of loads. Each is plain data that the generator process runs and the report lists. Adding
 * a load of an existing kind takes one row. Keys are drawn from 1,000,000 unless a load says otherwise.
 */

/** The kinds of load that make unary gRPC calls. For `watch`, these are the puts that cause the events. */
export type CallKind = "put" | "get" | "range" | "mixed" | "txn" | "count" | "page" | "watch";
/** A load on the v2 API over HTTP/1.1. */
export type V2Kind = "v2-set" | "v2-get" | "v2-watch";
/** Operation that the clients of a load repeat. */
export type LoadKind = CallKind | "keepalive" | "open-watches" | V2Kind;

/** Whether a load is on the v2 API. */
export function isV2(kind: LoadKind): kind is V2Kind {
  return kind.startsWith("v2-");
}

/** The definition of one benchmark load, which runs on a fresh server. */
export interface Load {
  readonly name: string;
  readonly about: string;
  readonly kind: LoadKind;
  /** The number of connections, which the clients share evenly. */
  readonly connections: number;
  /**
   * The number of closed-loop clients. In a watch load it is the number of watchers, and in a keep-alive load the
   * number of leases.
   */
  readonly clients: number;
  readonly valueBytes: number;
  readonly keyCount: number;
  /** Whether keys are used in ascending order instead of at random. */
  readonly sequential?: boolean;
  readonly serializable?: boolean;
  /** The number of members in the cluster. Default: 1. */
  readonly members?: number;
  /** Server flags in addition to the default ones. */
  readonly flags?: readonly string[];
  /** Whether clients connect over TLS, with a certificate that the server generates. */
  readonly isSecure?: boolean;
  /** Whether clients authenticate, and send their token with every call. */
  readonly hasAuth?: boolean;
  /**
   * Whether clients write each request separately and send pings, as Go clients do.
   * Otherwise they batch the requests that one chunk of responses triggers.
   */
  readonly isGoLike?: boolean;
  /** The total request rate per second; unlimited by default. */
  readonly perSecond?: number | undefined;
  /** Whether to put all keys before measuring. */
  readonly filled?: boolean;
  /** A multiplier for the duration of the unmeasured warm-up. Default: 1. */
  readonly unmeasuredTimes?: number;
  /** Whether every round is measured from the servers' first request on, without a warm-up. */
  readonly isCold?: boolean;
}

/** The credentials that clients log in with in the loads with `hasAuth`. */
export const benchUser = { name: "root", password: "benchmark" } as const;

const million = 1_000_000;
const put = { kind: "put", valueBytes: 256, keyCount: million } as const;
const v2 = { valueBytes: 256, keyCount: 10_000, flags: ["--enable-v2"] } as const;
const v2Get = { ...v2, kind: "v2-get", filled: true } as const;
/**
 * The settings shared by the `go-*` loads: Go-like clients, three members, and the half minute of warm-up that V8
 * needs.
 */
const likeGo = { isGoLike: true, members: 3, unmeasuredTimes: 6 } as const;
const goPut = { ...put, ...likeGo } as const;
const filled = { valueBytes: 256, keyCount: 10_000, filled: true } as const;

const goGet = { ...filled, ...likeGo, kind: "get" } as const;

/** All loads that run for a fixed time on a fresh server, in the order in which the report lists them. */
export const loads: readonly Load[] = [
  { ...put, name: "put-1", about: "put, 1 client", connections: 1, clients: 1 },
  { ...put, name: "put-64", about: "put, 64 clients on 1 connection", connections: 1, clients: 64 },
  { ...put, name: "put-256", about: "put, 256 clients", connections: 16, clients: 256 },
  { ...put, name: "put-1000", about: "put, 1,000 clients", connections: 50, clients: 1_000 },
  {
    ...put,
    name: "put-1000-seq",
    about: "put, 1,000 clients, rising keys",
    connections: 50,
    clients: 1_000,
    sequential: true,
  },
  { ...put, name: "put-256-4k", about: "put of 4 KiB, 256 clients", connections: 16, clients: 256, valueBytes: 4_096 },
  { ...filled, kind: "get", name: "get-256", about: "get, linearizable, 256 clients", connections: 16, clients: 256 },
  {
    ...filled,
    kind: "get",
    name: "get-256-ser",
    about: "get, serializable, 256 clients",
    connections: 16,
    clients: 256,
    serializable: true,
  },
  { ...filled, kind: "get", name: "get-1", about: "get, linearizable, 1 client", connections: 1, clients: 1 },
  { ...filled, kind: "range", name: "range-1000", about: "range of 1,000 keys, 8 clients", connections: 4, clients: 8 },
  { ...filled, kind: "mixed", name: "mixed-256", about: "3 gets to 1 put, 256 clients", connections: 16, clients: 256 },
  {
    ...filled,
    kind: "txn",
    name: "txn-256",
    about: "compare, put and get, 256 clients",
    connections: 16,
    clients: 256,
  },
  {
    ...put,
    kind: "watch",
    name: "watch-1x1000",
    about: "1 key, 1,000 watchers of it",
    connections: 20,
    clients: 1_000,
    keyCount: 1,
  },
  {
    ...put,
    kind: "watch",
    name: "watch-100x100",
    about: "100 keys, 100 watchers of each",
    connections: 20,
    clients: 10_000,
    keyCount: 100,
  },
  {
    ...put,
    kind: "open-watches",
    name: "watch-open",
    about: "opening 100 watches on each of 50 streams",
    connections: 1,
    clients: 50,
    keyCount: 100,
    isGoLike: true,
  },
  {
    ...put,
    kind: "keepalive",
    name: "keepalive-256",
    about: "lease keep-alive, 256 leases",
    connections: 16,
    clients: 256,
  },
  { ...put, name: "put-256-tls", about: "put over TLS, 256 clients", connections: 16, clients: 256, isSecure: true },
  {
    ...put,
    name: "put-256-auth",
    about: "put with a token, 256 clients",
    connections: 16,
    clients: 256,
    hasAuth: true,
  },
  {
    ...filled,
    kind: "get",
    name: "get-256-auth",
    about: "get with a token, 256 clients",
    connections: 16,
    clients: 256,
    hasAuth: true,
  },
  {
    ...put,
    kind: "watch",
    name: "watch-1x1000-auth",
    about: "1 key, 1,000 watchers of it with a token",
    connections: 20,
    clients: 1_000,
    keyCount: 1,
    hasAuth: true,
  },
  { ...v2, kind: "v2-set", name: "v2-set-64", about: "v2 set, 64 connections", connections: 64, clients: 64 },
  { ...v2, kind: "v2-set", name: "v2-set-256", about: "v2 set, 256 connections", connections: 256, clients: 256 },
  { ...v2Get, name: "v2-get-64", about: "v2 get, 64 connections", connections: 64, clients: 64 },
  { ...v2Get, name: "v2-get-256", about: "v2 get, 256 connections", connections: 256, clients: 256 },
  {
    ...v2,
    kind: "v2-watch",
    name: "v2-watch-1x1000",
    about: "v2, 1 key, 1,000 long polls of it",
    connections: 1_000,
    clients: 1_000,
  },
  { ...put, name: "put-256-c3", about: "put, 256 clients, 3 members", connections: 48, clients: 256, members: 3 },
  { ...filled, kind: "get", name: "get-256-c3", about: "get, 3 members", connections: 48, clients: 256, members: 3 },
  { ...goPut, name: "go-put-1", about: "put, 1 client as in Go, 3 members", connections: 1, clients: 1 },
  { ...goPut, name: "go-put-8", about: "put, 8 clients as in Go, 3 members", connections: 8, clients: 8 },
  {
    ...goPut,
    name: "go-put-8-slow",
    about: "300 puts a second, 8 clients as in Go, 3 members",
    connections: 8,
    clients: 8,
    perSecond: 300,
  },
  {
    ...goPut,
    name: "go-put-8-cold",
    about: "the first puts after a start, 8 clients as in Go, 3 members",
    connections: 8,
    clients: 8,
    isCold: true,
  },
  { ...goPut, name: "go-put-64", about: "put, 64 clients as in Go, 3 members", connections: 64, clients: 64 },
  { ...goPut, name: "go-put-256", about: "put, 256 clients as in Go, 3 members", connections: 100, clients: 256 },
  { ...goPut, name: "go-put-1000", about: "put, 1,000 clients as in Go, 3 members", connections: 100, clients: 1_000 },
  { ...goGet, name: "go-get-8", about: "get, 8 clients as in Go, 3 members", connections: 8, clients: 8 },
  { ...goGet, name: "go-get-256", about: "get, 256 clients as in Go, 3 members", connections: 100, clients: 256 },
];

/**
 * The measurements that share one big store, which is filled only once because filling takes long. `keyCount` is set by
 * the run.
 */
export const bigStoreLoads = {
  fill: { ...put, name: "fill-1m", about: "fill, 1,000 clients", connections: 50, clients: 1_000, filled: true },
  memory: { name: "memory-1m", about: "memory after the fill" },
  count: {
    ...put,
    kind: "count",
    name: "count-1m",
    about: "count_only of everything, 1 client",
    connections: 1,
    clients: 1,
  },
  page: {
    ...put,
    kind: "page",
    name: "page-1m",
    about: "page of 500 with exact count, 1 client",
    connections: 1,
    clients: 1,
  },
  restart: { name: "restart-1m", about: "restart until it serves" },
} as const satisfies Record<string, Load | { name: string; about: string }>;
