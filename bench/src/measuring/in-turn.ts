/**
 * Varies the order in which servers are measured. The server measured last tends to win, so no server may always be
 * last.
 */

/**
 * Returns the servers in the order in which a round measures them: as given in even rounds, and reversed in odd rounds.
 */
export function inTurn<Server>(servers: readonly Server[], round: number): readonly Server[] {
  return round % 2 === 0 ? servers : servers.toReversed();
}
