/** Proposes puts whose outcome and effect a test can inspect while it controls the fake clock. */
import { PutRequest } from "@etcd-ts/proto";
import type { MemberCore } from "../member-core.ts";

/** The state of a put that was proposed. */
export interface TrackedPut {
  /** "ok" or the error's message; undefined while the put is pending. */
  outcome: string | undefined;
  /** Whether the client still waits for the put. Set it to false to simulate a client that gives up. */
  isAwaited: boolean;
}

/** Proposes a put, which adds one revision each time that it is applied. */
export function trackedPut(member: MemberCore): TrackedPut {
  const put: TrackedPut = { outcome: undefined, isAwaited: true };
  const done = (error: Error | undefined) => {
    put.outcome = error?.message ?? "ok";
  };

  const request = PutRequest.encode(PutRequest.create({ key: Uint8Array.of(1) }));
  member.requests.propose("put", request, done, { isAwaited: () => put.isAwaited });
  return put;
}
