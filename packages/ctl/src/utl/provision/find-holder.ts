/** Resolves the NAME arguments of `etcdutl cert`. */
import { goQuote } from "../../text/index.ts";
import type { ClusterRecord, Holder } from "./cluster-record.ts";
import { refusal } from "./refusal.ts";

/** Returns the member or user with a name, or with a folder such as `users/alice` or `./m1`. Throws unless there is exactly one. */
export function findHolder({ holders }: ClusterRecord, name: string): Holder {
  const spellings = [name, `users/${name}`];
  const [holder, other] = holders.filter(({ folder }) => spellings.includes(folder) || name === `./${folder}`);

  if (holder === undefined) {
    const known = holders.map(({ folder }) => folder).join(", ");
    throw refusal(`there is no member or user ${goQuote(name)}: choose one of ${known}`);
  }
  if (other !== undefined) throw refusal(`${name} is ambiguous: write ./${name} or users/${name}`);
  return holder;
}
