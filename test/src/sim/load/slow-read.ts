/** A range that stays open while the member goes on, like that of a client which reads a large response slowly. */
import { EtcdError, etcdError, RangeRequest } from "@etcd-ts/proto";
import type { Member } from "@etcd-ts/server";
import { isFailure } from "@etcd-ts/server/testing";
import type { Complain } from "../checks/bugs.ts";

const noLimit = { bytesMax: Number.POSITIVE_INFINITY, keysMax: Number.POSITIVE_INFINITY };

/** Opens a range of all keys at the oldest revision. After `forMs`, it must yield what it would have at once. */
export function readSlowly(member: Member, { forMs, complain }: { forMs: number; complain: Complain }): void {
  const { store, ports, options } = member;
  const revision = Math.max(1, store.compactRevision, store.currentRevision - 40);
  const request = RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), revision });
  const atOnce = store.range(request);
  const cursor = store.openRange(request);
  if (isFailure(atOnce) || isFailure(cursor)) return complain(`${options.name} cannot read revision ${revision}`);

  const expected = Buffer.concat(atOnce.kvs);
  ports.clock.setTimer(forMs, () => {
    if (member.stopping) return cursor.close();

    const found: Uint8Array[] = [];
    try {
      while (!cursor.done) found.push(...cursor.next(noLimit));
    } catch (error) {
      // A received snapshot has replaced the records.
      if (error instanceof EtcdError && error.message === etcdError("compacted").message) return;
      throw error;
    } finally {
      cursor.close();
    }

    if (!expected.equals(Buffer.concat(found)))
      complain(`${options.name} has changed revision ${revision} under an open read`);
  });
}
