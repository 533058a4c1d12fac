/**
 * Discovers the initial members when a cluster is bootstrapped without `--initial-cluster`. Both kinds resolve to an
 * initial cluster string (`a=http://…,b=http://…`) or reject with a one-line error.
 */
export type ClusterDiscovery =
  | {
      /** The initial members are read from a static source, such as DNS. */
      readonly kind: "look-up";
      lookUp(): Promise<string>;
    }
  | {
      /** The initial members register with a discovery service and wait for each other. */
      readonly kind: "join";
      /** The cluster token, which makes the computed IDs unique to this cluster. */
      readonly token: string;
      /** Registers this member and waits until all initial members have registered. */
      join(self: DiscoveringMember): Promise<string>;
    };

/** The member that takes part in a discovery. */
export interface DiscoveringMember {
  readonly memberId: bigint;
  /** The member's entry in the initial cluster string. */
  readonly entry: string;
  /** Whether an earlier, interrupted start may already have registered the member. */
  readonly resuming: boolean;
}
