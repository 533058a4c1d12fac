/**
 * Proposes a write that needs permissions. Every member rejects a write if any user or role has changed between its
 * admission and its place in the log. Go's client does not repeat such a write if it logs in with a certificate, so one
 * application's new permission would make another's write fail.
 */
import { EtcdError } from "@etcd-ts/proto";
import type { UnaryCall } from "@etcd-ts/wire";
import type { ClientRequestId, FieldWithId, RequestDone } from "../../member/index.ts";
import { refusalIn } from "./callers.ts";
import { clientWaitOf } from "./client-wait.ts";
import type { V3Router } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Enough for a long series of changes, such as that of `etcdctl auth apply`. */
const attemptsMax = 100;

interface Write<Field extends FieldWithId> {
  readonly router: V3Router;
  readonly member: V3Member;
  readonly call: UnaryCall;
  readonly name: ClientRequestId | undefined;
  readonly done: RequestDone<Field>;
}

/**
 * Proposes a call's original bytes, and again if they were rejected for an auth revision that the caller's credentials
 * do not fix, as a JWT does. The rejection of a write with an ID is final, and its client sends a new one.
 */
export function proposeAsCaller<Field extends FieldWithId>(field: Field, write: Write<Field>, attempt = 1): void {
  const { router, member, call, name, done } = write;
  const by = router.callers.of(call);
  const options = { by, isAwaited: clientWaitOf(call), name };
  if (by.authRevision === 0 || name !== undefined || attempt === attemptsMax)
    return member.propose(field, call.message, done, options);

  const doneOrAgain: RequestDone<Field> = (error, response) => {
    if (!(error instanceof EtcdError && error.code === "authOldRevision")) return done(error, response);

    const refusal = refusalIn(() => {
      if (router.callers.of(call).authRevision <= by.authRevision || call.cancelled) throw error;
      proposeAsCaller(field, write, attempt + 1);
    });
    if (refusal !== undefined) done(refusal);
  };
  member.propose(field, call.message, doneOrAgain, options);
}
