/** Network partitions among the members and the witness. Each is identified by a bit mask with one bit per link. */

/** The links that one partition cuts, between hosts and to the witness. */
export interface WitnessPartition {
  readonly hosts: number;
  /** The cut links between hosts, as `[from, to]` pairs. Each link is listed in both directions. */
  readonly links: readonly (readonly [number, number])[];
  /** The hosts that do not reach the witness. */
  readonly cutOff: readonly number[];
}

/**
 * Returns the partition that the low bits of `mask` select. There are 8 possible partitions for two hosts, and 1,024
 * for four.
 */
export function witnessPartition(hosts: number, mask: number): WitnessPartition {
  let bit = 0;
  const isCut = () => (mask >> bit++) % 2 === 1;
  const links: [number, number][] = [];
  for (let from = 0; from < hosts; from++)
    for (let to = 0; to < from; to++) if (isCut()) links.push([from, to], [to, from]);
  return { hosts, links, cutOff: Array.from({ length: hosts }, (_, index) => index).filter(isCut) };
}

/**
 * Returns whether some majority of the votes (the hosts plus the witness) is still fully connected, so that the cluster
 * must serve.
 */
export function leavesQuorum({ hosts, links, cutOff }: WitnessPartition): boolean {
  for (let mask = 1; mask < 2 ** hosts; mask++) {
    const group = Array.from({ length: hosts }, (_, index) => index).filter((index) => (mask >> index) % 2 === 1);
    if (links.some(([from, to]) => group.includes(from) && group.includes(to))) continue;
    const votes = group.length + (group.some((index) => cutOff.includes(index)) ? 0 : 1);
    if (2 * votes > hosts + 1) return true;
  }
  return false;
}

/**
 * Returns whether the leader reaches exactly half of the hosts (itself and at least one follower), but not the witness.
 * Such a leader delays stepping down.
 */
export function waitsForWitness({ hosts, links, cutOff }: WitnessPartition, leader: number): boolean {
  const reached = hosts - links.filter(([from]) => from === leader).length;
  return reached > 1 && 2 * reached === hosts && cutOff.includes(leader);
}
