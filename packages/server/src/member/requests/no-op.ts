/** Commits a log entry that changes nothing. */
import { AlarmAction, AlarmRequest } from "@etcd-ts/proto";
import { ended } from "../../lib/ended.ts";
import type { RequestPath } from "./request-path.ts";

/** Alarm GET goes through the log in every etcd release, and no alarm blocks it. */
const request = AlarmRequest.encode(AlarmRequest.create({ action: AlarmAction.GET }));

/** Resolves once the member has applied a new entry without effect, and rejects if the proposal fails. */
export function commitNoOp(member: Pick<RequestPath, "propose">): Promise<void> {
  return ended((done) => member.propose("alarm", request, (error) => done(error)));
}
