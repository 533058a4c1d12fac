/**
 * Deliberate bugs that the simulation must detect. Each violates one guarantee, through the ports, in the member itself
 * or on the path to the clients, as a real bug would.
 */
import type { RangeRequest, RangeResponse, WatchResponse } from "@etcd-ts/proto";
import { type Backend, buckets, type Clock, type MemberPorts, type Random } from "@etcd-ts/server";
import type { MemoryDisk } from "@etcd-ts/server/testing";
import { show } from "../checks/v3/answers.ts";
import type { Mutation } from "../cluster/simulated-host.ts";
import { forwarding, withFiles } from "../host/forwarding.ts";
import {
  acknowledgedBySending,
  forgettingForwards,
  ignoringForwardTerms,
  repeatWithoutProof,
  votingForAll,
  withNetwork,
} from "./raft-mutations.ts";
import {
  comparesNoIndex,
  endsByOwnCalendar,
  endsEarly,
  endsShifted,
  forgetsLastIndex,
  losesAnEvent,
  losesOfStreams,
  readsLocally,
  renewalsNotify,
  swapsBeforeCommit,
} from "./v2-mutations.ts";

/** A mutation, and the number of hosts needed to expose it. */
export interface NamedMutation extends Mutation {
  readonly name: string;
  readonly hosts: number;
}

/** A deliberate bug, the seed of a schedule that detects it, and the violation that it must cause. */
export interface PinnedMutation extends NamedMutation {
  readonly seed: number;
  readonly complaint: RegExp;
}

const rangePath = "/etcdserverpb.KV/Range";
const putPath = "/etcdserverpb.KV/Put";
const timeToLivePath = "/etcdserverpb.Lease/LeaseTimeToLive";
const watchPath = "/etcdserverpb.Watch/Watch";
const notDurable = /is durable|on the disks of a quorum/;
const consistentIndex = Uint8Array.from("consistent_index", (letter) => letter.charCodeAt(0));

/** The deliberate bugs (mutations) that the checks of an ordinary schedule must detect. */
export const mutations: readonly PinnedMutation[] = [
  {
    name: "the log is never synced",
    hosts: 1,
    seed: 1,
    complaint: notDurable,
    ports: (ports) => withFiles(ports, () => ({ datasync: (done) => done() })),
  },
  {
    name: "writes are answered before the log is synced",
    hosts: 1,
    seed: 1,
    complaint: notDurable,
    ports: (ports) =>
      withFiles(ports, (file) => ({
        datasync: (done) => {
          file.datasync(() => {});
          done();
        },
      })),
  },
  {
    name: "new names in directories are never synced",
    hosts: 1,
    seed: 1,
    complaint: notDurable,
    ports: (ports) => ({ ...ports, disk: forwarding(ports.disk, { syncDirectory: async () => {} }) }),
  },
  {
    name: "the applied index is saved before the data (13766)",
    hosts: 1,
    seed: 2,
    complaint: /acknowledged, but its changes are not there/,
    ports: (ports, store) => withBackend(ports, (backend) => ({ commit: () => commitIndexFirst(backend, store) })),
  },
  {
    name: "the store loses a record now and then",
    hosts: 1,
    seed: 1,
    complaint: /hash of revision \d+ is \d+, expected/,
    ports: (ports) => withBackend(ports, (backend) => ({ put: losing(backend) })),
  },
  {
    name: "a compaction removes a live revision",
    hosts: 1,
    seed: 2,
    complaint: /hash of revision \d+ is \d+, expected/,
    ports: (ports) => withBackend(ports, (backend) => ({ delete: deletingTwo(backend) })),
  },
  {
    name: "leases run out too early",
    hosts: 1,
    seed: 4,
    complaint: /^lease .* but lives until/,
    ports: (ports) => ({ ...ports, clock: hasty(ports.clock, 1.4) }),
  },
  {
    name: "leases never run out",
    hosts: 1,
    seed: 6,
    complaint: /outlived its lease/,
    ports: (ports) => ({ ...ports, clock: without(ports.clock, 500) }),
  },
  {
    name: "a read is answered from an earlier one",
    hosts: 1,
    seed: 1,
    complaint: /^range .* was told before it was called/,
    tampering: () => ({ response: remembering(new Map()) }),
  },
  {
    name: "delete events are dropped (18089)",
    hosts: 1,
    seed: 1,
    complaint: /the observer was told revision \d+ after/,
    tampering: () => ({ message: changingEvents((events) => events.filter(({ type }) => type !== 1)) }),
  },
  {
    name: "an event is told twice after a resume (17247)",
    hosts: 1,
    seed: 1,
    complaint: /was told revision \d+ again/,
    tampering: () => ({ message: repeatingFirst() }),
  },
  {
    name: "progress is told ahead of events (15220)",
    hosts: 1,
    seed: 1,
    complaint: /missed .* before progress/,
    tampering: () => ({ message: progressFirst }),
  },
  {
    name: "the events of a transaction come apart and out of order",
    hosts: 1,
    seed: 1,
    complaint: /the observer was told revision \d+ after/,
    tampering: () => ({ message: changingEvents((events) => [...events].reverse()) }),
  },
  {
    name: "previous versions are missing in events",
    hosts: 1,
    seed: 1,
    complaint: /^watch .* was told .* expected/,
    tampering: () => ({
      message: changingEvents((events) => events.map((event) => ({ ...event, prevKv: undefined }))),
    }),
  },
  {
    name: "answers name the revision before",
    hosts: 1,
    seed: 1,
    complaint: /^put .* acknowledged, but its changes are not there/,
    tampering: () => ({ response: earlierRevision }),
  },
  {
    name: "remaining times begin anew after a restart",
    hosts: 1,
    seed: 1,
    complaint: /^timeToLive .* are left/,
    tampering: () => ({ response: longLife }),
  },
  {
    name: "linearizable reads do not ask for a read index (20418)",
    hosts: 3,
    seed: 2,
    complaint: /^range .* was told before it was called/,
    tampering: () => ({
      request: (path, request) => (path === rangePath ? { ...(request as RangeRequest), serializable: true } : request),
    }),
  },
  {
    name: "followers never sync their logs",
    hosts: 3,
    seed: 2,
    complaint: notDurable,
    ports: (ports) => withFiles(ports, () => ({ datasync: (done) => done() })),
  },
  {
    name: "a leader answers before an entry is committed",
    hosts: 3,
    seed: 1,
    complaint: /entries were lost/,
    ports: (ports) => withNetwork(ports, acknowledgedBySending),
  },
  {
    name: "votes are forgotten",
    hosts: 3,
    seed: 6,
    complaint: /leads without the durable votes of a quorum/,
    ports: (ports) => withNetwork(ports, votingForAll),
  },
  {
    name: "a member forgets what became of users",
    hosts: 3,
    seed: 2,
    complaint: /members hold other users and roles/,
    ports: (ports) => withBackend(ports, (backend) => ({ put: losingUsers(backend, ports.random) })),
  },
  {
    name: "v2 nodes end by each member's own calendar",
    hosts: 3,
    seed: 2,
    complaint: /members differ in event/,
    member: endsByOwnCalendar,
  },
  {
    name: "times to live of v2 stretch after a restart",
    hosts: 1,
    seed: 2,
    complaint: /is still there .* after its end/,
    member: endsShifted(2_000),
  },
  { name: "times to live of v2 shrink", hosts: 1, seed: 1, complaint: /ended .* before its time/, member: endsEarly },
  { name: "a renewal of v2 wakes watchers", hosts: 1, seed: 1, complaint: /refresh is false/, member: renewalsNotify },
  {
    name: "a compare of v2 does not look at the index",
    hosts: 1,
    seed: 1,
    complaint: /prevIndex.* event \d+ is .* not/,
    member: comparesNoIndex,
  },
  {
    name: "an event is missing in the history of v2 after a restart",
    hosts: 1,
    seed: 1,
    complaint: /v2: watch .* was told \[/,
    member: losesAnEvent,
  },
  {
    name: "the index of v2 is not restored",
    hosts: 1,
    seed: 1,
    complaint: /members differ in event/,
    ports: forgetsLastIndex,
  },
  {
    name: "a compare-and-swap of v2 is answered before it is committed",
    hosts: 3,
    seed: 1,
    complaint: /was told index \d+, as was step/,
    v2: swapsBeforeCommit,
  },
  { name: "a quorum read of v2 asks nobody", hosts: 3, seed: 2, complaint: /quorum.* is the least/, v2: readsLocally },
  { name: "a stream of v2 loses events", hosts: 1, seed: 4, complaint: /a stream, .* was told/, v2: losesOfStreams },
  {
    name: "a proposal is repeated without proof",
    hosts: 3,
    seed: 6,
    complaint: /a proposal was applied twice/,
    member: repeatWithoutProof,
  },
  {
    name: "a duplicate of a forwarded proposal is appended",
    hosts: 3,
    seed: 1,
    complaint: /a proposal was applied twice/,
    ports: (ports) => withNetwork(ports, forgettingForwards()),
  },
  {
    name: "a proposal is appended in a later term than it was forwarded for",
    hosts: 3,
    seed: 14,
    complaint: /a proposal was applied twice/,
    ports: (ports) => withNetwork(ports, ignoringForwardTerms()),
  },
];

/** A deliberate bug that makes a member loop forever within one event. It is not part of `mutations`. */
export const endless: NamedMutation = {
  name: "a member has no end of work",
  hosts: 1,
  member: () => {
    const work = (): Promise<void> => Promise.resolve().then(work);
    void work();
  },
};

function withBackend(ports: MemberPorts, wrap: (backend: Backend) => Partial<Backend>): MemberPorts {
  return {
    ...ports,
    openBackend: (path) => {
      const backend = ports.openBackend(path);
      return forwarding(backend, wrap(backend));
    },
  };
}

function commitIndexFirst(backend: Backend, store: MemoryDisk): Promise<void> {
  const index = backend.get(buckets.meta, consistentIndex);
  if (index !== undefined) store.bucket(buckets.meta).set(consistentIndex, index);
  return backend.commit();
}

function losing(backend: Backend): Backend["put"] {
  let count = 0;
  return (bucket, key, value) => {
    if (bucket !== buckets.key || ++count % 20 !== 0) backend.put(bucket, key, value);
  };
}

/** A deliberate bug: returns a `put` that drops half of the changes to users, different ones on each member. */
function losingUsers(backend: Backend, random: Random): Backend["put"] {
  return (bucket, key, value) => {
    if (bucket !== buckets.authUsers || random.uint64() % 2n === 0n) backend.put(bucket, key, value);
  };
}

function deletingTwo(backend: Backend): Backend["delete"] {
  return (bucket, key) => {
    backend.delete(bucket, key);
    if (bucket !== buckets.key) return;
    for (const next of backend.slice(bucket, { start: key, limit: 1 })) backend.delete(bucket, next.key);
  };
}

function hasty(clock: Clock, factor: number): Clock {
  return forwarding(clock, {
    nowMs: () => clock.nowMs() * factor,
    setTimer: (delayMs, run) => clock.setTimer(delayMs / factor, run),
  });
}

function without(clock: Clock, delayMs: number): Clock {
  const setTimer: Clock["setTimer"] = (delay, run) => clock.setTimer(delay === delayMs ? 1e9 : delay, run);
  return forwarding(clock, { setTimer });
}

/**
 * Returns a response hook that gives every third repeated Range request the stale response to an earlier identical
 * request.
 */
function remembering(responses: Map<string, unknown>) {
  let count = 0;
  return (path: string, response: unknown, request: unknown): unknown => {
    if (path !== rangePath) return response;
    const name = show(request);
    const earlier = responses.get(name);
    if (earlier !== undefined && ++count % 3 === 0) return earlier;
    responses.set(name, response as RangeResponse);
    return response;
  };
}

function changingEvents(change: (events: WatchResponse["events"]) => WatchResponse["events"]) {
  return (path: string, message: unknown): unknown[] => {
    if (path !== watchPath) return [message];
    const response = message as WatchResponse;
    const events = change(response.events);
    return response.events.length > 0 && events.length === 0 ? [] : [{ ...response, events }];
  };
}

function repeatingFirst() {
  let count = 0;
  return (path: string, message: unknown): unknown[] => {
    const isFirst = path === watchPath && (message as WatchResponse).events.length > 0 && ++count === 1;
    return isFirst ? [message, message] : [message];
  };
}

function progressFirst(path: string, message: unknown): unknown[] {
  const { header, events } = message as WatchResponse;
  return path === watchPath && events.length > 0 ? [{ header, watchId: -1, events: [] }, message] : [message];
}

function earlierRevision(path: string, response: unknown): unknown {
  if (path !== putPath) return response;
  const { header } = response as { header: { revision: number } };
  return { ...(response as object), header: { ...header, revision: header.revision - 1 } };
}

function longLife(path: string, response: unknown): unknown {
  const { ttl, grantedTtl } = response as { ttl: number; grantedTtl: number };
  return path === timeToLivePath && ttl >= 0 ? { ...(response as object), ttl: grantedTtl + 3 } : response;
}
