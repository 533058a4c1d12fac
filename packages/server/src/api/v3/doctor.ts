/** The Doctor service, an extension to etcd's API: collects the facts that `etcdctl doctor` diagnoses. */
import { answering, type Handlers } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Returns the handlers of the Doctor service. */
export function doctorHandlers(member: V3Member): Handlers<"Doctor"> {
  return {
    Examine: answering(() => member.doctor.examine()),
  };
}
