/**
 * The Election service. Candidates wait in a queue of keys (`KeyQueue`); the first is the leader, and its key holds the
 * proclaimed value. `rev` in the leader key is a fencing token: it increases with each new leader.
 */
import { etcdError, mvccpb, services, type v3electionpb } from "@etcd-ts/proto";
import type { StreamCall } from "@etcd-ts/wire";
import { equalBytes } from "../../lib/bytes.ts";
import type { Caller } from "./caller.ts";
import { KeyQueue, type QueueParts } from "./key-queue.ts";
import { callerOf, forCaller, statusForCaller } from "./serve-for-caller.ts";
import { streaming } from "./stream.ts";
import type { Handlers } from "./unary.ts";

/** Returns the handlers of the Election service. */
export function electionHandlers(parts: QueueParts): Handlers<"Election"> {
  return {
    Campaign: forCaller((request, caller) => campaign(parts, request, caller)),
    Proclaim: forCaller((request, caller) => proclaim(parts, request, caller)),
    Resign: forCaller(async ({ leader }, caller) => {
      if (leader === undefined) throw etcdError("missingLeaderKey");
      const queue = new KeyQueue(parts, { caller, name: leader.name });
      return { header: await queue.remove({ key: leader.key, createRevision: leader.rev }) };
    }),
    Leader: forCaller(async ({ name }, caller) => {
      const { header, kv } = await new KeyQueue(parts, { caller, name }).first();
      if (kv === undefined) throw etcdError("electionNoLeader");
      return { header, kv };
    }),
    Observe: streaming((call) => {
      const gone = new AbortController();
      let queue: KeyQueue | undefined;
      return {
        onRequest({ name }) {
          // Ignore every request after the first, as Go's gRPC server does.
          if (queue !== undefined) return;
          queue = new KeyQueue(parts, { caller: callerOf(call, gone.signal), name });
          void observe(queue, call);
        },
        onCancel: () => gone.abort(),
      };
    }),
  };
}

async function campaign(
  parts: QueueParts,
  { name, lease, value }: v3electionpb.CampaignRequest,
  caller: Caller,
): Promise<v3electionpb.CampaignResponse> {
  const queue = new KeyQueue(parts, { caller, name });
  const place = await queue.enter(lease, value);
  try {
    if (!equalBytes(place.value, value) && (await queue.write(place, value)) === undefined) {
      throw etcdError("electionNotLeader");
    }
    if ((await queue.waitForTurn(place)) === undefined) throw etcdError("mutexSessionExpired");
  } catch (error) {
    await queue.leave(place, { ownsLease: lease === 0n }).catch(() => {});
    throw error;
  }

  const { key, createRevision: rev, header } = place;
  return { header, leader: { name, key, rev, lease: place.lease } };
}

async function proclaim(
  parts: QueueParts,
  { leader, value }: v3electionpb.ProclaimRequest,
  caller: Caller,
): Promise<v3electionpb.ProclaimResponse> {
  if (leader === undefined) throw etcdError("missingLeaderKey");
  const queue = new KeyQueue(parts, { caller, name: leader.name });
  const header = await queue.write({ ...leader, createRevision: leader.rev }, value);
  if (header === undefined) throw etcdError("electionNotLeader");
  return { header };
}

/** Sends the leader's key immediately and whenever the leader or its value changes, until the call is cancelled. */
async function observe(queue: KeyQueue, call: StreamCall): Promise<void> {
  const room = roomOf(call);
  const send = async (response: v3electionpb.LeaderResponse): Promise<void> => {
    if (!call.send(services.Election.Observe.response.encode(response))) await room();
  };
  try {
    while (!call.cancelled) {
      const { header, kv } = await queue.first();
      if (kv !== undefined) await send({ header, kv });
      await followUntilChange(queue, { from: header.revision + 1, key: kv?.key ?? "all", send });
    }
  } catch (error) {
    call.end(statusForCaller(error));
  }
}

/**
 * Sends each new value of the leader's key. Returns when that key is deleted or, if `key` is "all", on any event in the
 * election's queue.
 */
async function followUntilChange(
  queue: KeyQueue,
  {
    from,
    key,
    send,
  }: {
    from: number;
    key: Uint8Array | "all";
    send: (response: v3electionpb.LeaderResponse) => Promise<void>;
  },
): Promise<void> {
  for await (const { header, events } of queue.follow(key, from)) {
    for (const { type, kv } of events) {
      if (key === "all" || type === mvccpb.EventType.DELETE) return;
      await send({ header, kv });
    }
  }
}

/** Returns a function that waits until the call is writable; it does not wait if the call is already cancelled. */
function roomOf(call: StreamCall): () => Promise<void> {
  let wake = (): void => {};
  call.onWritable(() => wake());
  return () =>
    new Promise((resolve) => {
      wake = resolve;
      if (call.cancelled) resolve();
    });
}
