/** The names under which a client's requests are counted and limited. */

import type { Client } from "../../member/index.ts";
import { namePrefixes } from "../../state/quota/index.ts";

/** Returns the names of a client, most specific first: `user:NAME` and `cn:NAME` if it has them, and `addr:ADDRESS`. */
export function namesOf({ user, commonName, address }: Client): string[] {
  const names = user === "" ? [] : [namePrefixes.user + user];
  if (commonName !== "") names.push(namePrefixes.commonName + commonName);
  names.push(namePrefixes.address + address);
  return names;
}
