/** The hooks through which a test changes a member's process, which every simulated world offers. */
import type { Member, MemberPorts } from "@etcd-ts/server";

/** The ports that members on Raft and on a journal have in common. */
export type CommonPorts = Pick<MemberPorts, "disk" | "log" | "openBackend">;

/** A deliberate defect, applied at each start of each member. */
export interface ProcessMutation {
  /** Returns the ports that the member gets in place of these. */
  ports?<Ports extends CommonPorts>(ports: Ports): Ports;
  /** Changes a member that has just started. */
  member?(member: Member): void;
}
