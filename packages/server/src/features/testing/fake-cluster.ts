/** A cluster of complete members, with all features, on fakes. `ClusterFixture` controls its hosts and its time. */
import type { MemberOptions } from "../../member/index.ts";
import { ClusterFixture, type HostOf, type StartMember } from "../../member/testing/index.ts";
import { extensionKinds } from "../extensions.ts";
import { type FullMember, type FullMemberPorts, startMember } from "../full-member.ts";

/** One host of a `FakeCluster`. */
export type ClusterHost = HostOf<FullMember>;

/** A cluster whose members have all optional features. */
export class FakeCluster extends ClusterFixture<FullMember> {
  /** Returns additional ports, or replacements for the default ones, for each member that starts. */
  morePorts: () => Partial<FullMemberPorts> = () => ({});

  protected readonly startMember: StartMember<FullMember> = (ports, options, callbacks) =>
    startMember({ ...ports, ...this.morePorts() }, options, callbacks);

  constructor(options: Partial<MemberOptions> = {}) {
    super(options, extensionKinds);
  }

  /** Bootstraps a cluster and waits until every member has a cluster version. */
  static start(count: number, options: Partial<MemberOptions> = {}): Promise<FakeCluster> {
    return new FakeCluster(options).found(count);
  }
}
