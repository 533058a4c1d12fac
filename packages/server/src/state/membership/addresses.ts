/**
 * Compares peer URLs. `hasMoved` is the one definition of a move; any other change of URLs only updates the member
 * list.
 */

/**
 * Returns whether a server has none of the addresses that the member list records for its member, if it records any.
 */
export function hasMoved(recorded: readonly string[], advertised: readonly string[]): boolean {
  return recorded.length > 0 && !sharesAddress(recorded, advertised);
}

/**
 * Returns whether two URL lists share an address. It ignores the scheme, because enabling TLS does not change the
 * address.
 */
export function sharesAddress(left: readonly string[], right: readonly string[]): boolean {
  const addressOf = (url: string) => url.slice(url.indexOf(":"));
  return left.some((url) => right.some((other) => addressOf(other) === addressOf(url)));
}
