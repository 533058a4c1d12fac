/**
 * Stores the Raft ConfState in the "meta" bucket as JSON, as etcd does. It is staged together with the entry that
 * changed it, so every snapshot of the store contains the matching membership.
 */

import { decodeText } from "@etcd-ts/proto";
import { type ConfState, emptyConfState } from "@etcd-ts/raft";
import { type Backend, buckets } from "../../ports/index.ts";
import type { Membership } from "../../state/membership/index.ts";

const key = (): Uint8Array => new TextEncoder().encode("confState");

/** Returns the ConfState that corresponds to a membership. etcd does not use joint configurations. */
export function confStateOf({ voters, learners }: Membership): ConfState {
  return { ...emptyConfState(), voters: voters.map(({ id }) => id), learners: learners.map(({ id }) => id) };
}

/** Stages the ConfState that results from the entry being applied. */
export function writeConfState(backend: Pick<Backend, "put">, confState: ConfState): void {
  const { voters, learners, votersOutgoing, learnersNext, autoLeave } = confState;
  const lists = [
    ["voters", voters],
    ["learners", learners],
    ["voters_outgoing", votersOutgoing],
    ["learners_next", learnersNext],
  ] as const;

  const fields = lists.filter(([, ids]) => ids.length > 0).map(([name, ids]) => `"${name}":[${ids.join(",")}]`);
  const text = `{${[...fields, `"auto_leave":${autoLeave}`].join(",")}}`;
  backend.put(buckets.meta, key(), new TextEncoder().encode(text));
}

/** Returns the stored ConfState, or undefined if none was written. Throws if it is malformed. */
export function readConfState(backend: Pick<Backend, "get">): ConfState | undefined {
  const stored = backend.get(buckets.meta, key());
  if (stored === undefined) return undefined;

  // IDs go up to 2^64-1, beyond the precision of a number, so parse them as strings.
  const text = decodeText(stored).replace(/\d+/g, '"$&"');
  const fields = JSON.parse(text) as Record<string, unknown>;
  const ids = (name: string): bigint[] => ((fields[name] ?? []) as string[]).map(BigInt);
  return {
    voters: ids("voters"),
    learners: ids("learners"),
    votersOutgoing: ids("voters_outgoing"),
    learnersNext: ids("learners_next"),
    autoLeave: fields["auto_leave"] === true,
  };
}
