/** The output of the `version` commands. Scripts parse the first two lines, which are etcd's. */
import type { Shell } from "../ports/index.ts";

/** The etcd release whose etcdctl and etcdutl these programs emulate. */
const releaseVersion = "3.7.1";

/** Returns the etcd release and API that a program implements, and the version of etcd-ts. */
export function versionText(program: string, { ownVersion = "unknown" }: Pick<Shell, "ownVersion">): string {
  return `${program} version: ${releaseVersion}\nAPI version: 3.7\netcd-ts version: ${ownVersion}\n`;
}
