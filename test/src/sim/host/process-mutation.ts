/** The hooks through which a test injects a defect into a member's process. Every simulation supports them. */
import type { Member, MemberPorts } from "@etcd-ts/server";

/** The ports that members on Raft and on a journal have in common. */
export type CommonPorts = Pick<MemberPorts, "disk" | "log" | "openBackend">;

/** A deliberate defect, applied at each start of each member. */
export interface ProcessMutation {
  /** Returns the ports that the member uses in place of the original `ports`. */
  ports?<Ports extends CommonPorts>(ports: Ports): Ports;
  /** Changes a member that has just started. */
  member?(member: Member): void;
}
