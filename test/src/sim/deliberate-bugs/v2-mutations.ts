/** Deliberate bugs in a member's v2 tree, event history and expiry times. See mutations.ts. */
import type { Request } from "@etcd-ts/proto";
import { buckets, type HttpResponse, type HttpRoute, type Member, type MemberPorts } from "@etcd-ts/server";
import type { MemoryDisk } from "@etcd-ts/server/testing";
import type { Life } from "../cluster/simulated-host.ts";
import { readJson } from "../load/v2-clients.ts";

type Store = Member["v2"];
const decoder = new TextDecoder();
const eventTag = 0x65;
const syncMethod = "SYNC";
const nanosPerMs = 1_000_000n;

/** Returns a hook that changes each v2 request before a member applies it. */
export function applying(change: (request: Request, store: Store, life: Life) => Request) {
  return ({ v2 }: Member, life: Life): void => {
    const apply = v2.apply.bind(v2);
    v2.apply = (request) => apply(change(request, v2, life));
  };
}

/** A deliberate bug that makes v2 nodes expire by each member's own wall clock, instead of the leader's. */
export const endsByOwnCalendar = applying((request, _store, life) =>
  request.method === syncMethod ? { ...request, time: BigInt(life.clock.wallMs()) * nanosPerMs } : request,
);

/** Returns a deliberate bug in which v2 nodes expire `byMs` late once the member has restarted. */
export function endsShifted(byMs: number) {
  return applying((request, _store, { number }) => {
    if (request.method !== syncMethod || number === 1) return request;
    return { ...request, time: request.time - BigInt(byMs) * nanosPerMs };
  });
}

/** A deliberate bug that makes v2 nodes expire one second early. */
export const endsEarly = applying((request) =>
  request.method === syncMethod ? { ...request, time: request.time + 1000n * nanosPerMs } : request,
);

/** A deliberate bug that makes a v2 TTL refresh notify watchers like any other write. */
export const renewalsNotify = applying((request, store) => {
  if (request.refresh !== true) return request;
  return { ...request, refresh: false, val: store.peek(request.path)?.value ?? request.val };
});

/** A deliberate bug that makes a `prevIndex` comparison match any index. */
export const comparesNoIndex = applying((request, store) =>
  request.prevIndex > 0
    ? { ...request, prevIndex: store.peek(request.path)?.modifiedIndex ?? request.prevIndex }
    : request,
);

/**
 * A deliberate bug: after a restart, a watch from a past index skips one event, as if the member's history had lost it.
 */
export function losesAnEvent({ v2 }: Member, { number }: Life): void {
  if (number === 1) return;
  const watch = v2.watch.bind(v2);
  v2.watch = (options) => watch({ ...options, sinceIndex: options.sinceIndex === 0 ? 0 : options.sinceIndex + 1 });
}

/** A deliberate bug: a member loses its last v2 event when it starts, so its v2 index decreases. */
export function forgetsLastIndex(ports: MemberPorts, store: MemoryDisk): MemberPorts {
  const bucket = store.bucket(buckets.v2);
  const keys: { key: Uint8Array; index: number }[] = [];
  bucket.scan({ start: Uint8Array.of(eventTag), end: Uint8Array.of(eventTag + 1) }, (key, value) => {
    const { node } = JSON.parse(decoder.decode(value)) as { node: { modifiedIndex: number } };
    keys.push({ key, index: node.modifiedIndex });
    return true;
  });
  const last = keys.sort((a, b) => b.index - a.index)[0];
  if (last !== undefined) bucket.delete(last.key);
  return ports;
}

/**
 * Wraps a route with a deliberate bug: a compare-and-swap succeeds as soon as the member's local tree matches, before
 * the commit.
 */
export function swapsBeforeCommit(route: HttpRoute): HttpRoute {
  return async (request) => {
    const text = decoder.decode(request.body);
    const later = route(request);
    const swaps = request.method === "PUT" && text.includes("prevValue=") && !text.includes("refresh=");
    if (!swaps || later === undefined) return (await later)!;
    const present = await route({ ...request, method: "GET", query: "", body: new Uint8Array(0) });
    const json = present === undefined ? undefined : readJson(present.body);
    const wanted = /prevValue=([^&]*)/.exec(text)?.[1];
    const prevNode = json !== undefined && "action" in json ? json.node : undefined;
    if (prevNode?.value !== wanted) return await later;
    return swapped({ present: present!, prevNode: prevNode!, value: /(?:^|&)value=([^&]*)/.exec(text)?.[1] ?? "" });
  };
}

function swapped({
  present,
  prevNode,
  value,
}: {
  present: HttpResponse;
  prevNode: object;
  value: string;
}): HttpResponse {
  const index = Number(present.headers["X-Etcd-Index"]) + 1;
  const node = { ...prevNode, value, modifiedIndex: index };
  const body = JSON.stringify({ action: "compareAndSwap", node, prevNode });
  return { ...present, headers: { ...present.headers, "X-Etcd-Index": String(index) }, body };
}

/** Wraps a route with a deliberate bug: a quorum read is served from the member's local tree. */
export function readsLocally(route: HttpRoute): HttpRoute {
  return (request) => route({ ...request, query: request.query.replace("quorum=true", "quorum=false") });
}

/** Wraps a route with a deliberate bug: each streaming watch loses every tenth event. */
export function losesOfStreams(route: HttpRoute): HttpRoute {
  return async (request) => {
    const response = (await route(request))!;
    if (!(typeof response.body === "object" && Symbol.asyncIterator in response.body)) return response;
    return { ...response, body: withoutTenths(response.body) };
  };
}

async function* withoutTenths(body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let count = 0;
  for await (const chunk of body) if (++count % 10 !== 4) yield chunk;
}
