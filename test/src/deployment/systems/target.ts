/** Another system, on which programs run through shell scripts of this one. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";

/** A system with the package installed. Each field but `app` is the path of a script that runs that command there. */
export interface Target {
  /** The folder whose `node_modules` has the package. */
  readonly app: string;
  /** It keeps its process ID, so that it can be killed. */
  readonly etcd: string;
  readonly etcdctl: string;
  readonly etcdutl: string;
  readonly node: string;
}

/** Writes a shell script, and returns its path. */
export function writeScript(folder: string, name: string, text: string): string {
  const path = join(folder, name);
  writeFileSync(path, `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  return path;
}
