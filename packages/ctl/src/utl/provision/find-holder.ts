/** Resolves the NAME arguments of `etcdutl cert`. */

import { commandError } from "../../ports/index.ts";
import { goQuote } from "../../text/index.ts";
import type { ClusterRecord, Holder } from "./cluster-record.ts";

/**
 * Returns the member or user with a name, or with a folder such as `users/alice` or `./m1`. Throws unless there is
 * exactly one.
 */
export function findHolder({ holders }: ClusterRecord, name: string, hint = ""): Holder {
  const [holder, other] = holders.filter(({ folder }) => foldersNamed(name).includes(folder));

  if (holder === undefined) {
    const known = holders.map(({ folder }) => folder).join(", ");
    throw commandError(`there is no member or user ${goQuote(name)}: choose one of ${known}${hint}`);
  }
  if (other !== undefined) throw commandError(`${name} is ambiguous: write ./${name} or users/${name}`);
  return holder;
}

/** Returns the folders that a NAME argument can stand for: that of a member or of `admin`, and that of a user. */
export function foldersNamed(name: string): string[] {
  return name.includes("/") ? [name.replace(/^\.\//, "")] : [name, `users/${name}`];
}
