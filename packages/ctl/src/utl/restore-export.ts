/**
 * `etcdutl snapshot restore` for the output of `etcdctl export`: creates a new cluster whose keys have their original
 * revisions.
 */
import type { KeyFile, KeyRecord } from "@etcd-ts/data";
import { commandError, type DataFile, type RestoreSettings } from "../ports/index.ts";
import { goQuote } from "../text/index.ts";
import { ProgressLine, readKeyFile, warnOfLeftOut } from "../v3/index.ts";
import type { UtlSession } from "./utl-session.ts";

/**
 * If the file is an export, restores it and returns true. Returns false if the file cannot be opened or does not begin
 * like JSON, so that the caller can read it as a snapshot.
 */
export async function restoreIfExport(
  { files, shell, flags }: UtlSession,
  { path, restoring }: { path: string; restoring: RestoreSettings },
): Promise<boolean> {
  const input = await files.open(path).catch(() => undefined);
  if (input === undefined) return false;

  const progress = new ProgressLine(shell, { title: "restoring" });
  try {
    if (!(await beginsLikeJson(input))) return false;

    const file = await readKeyFile(input, { name: path, format: undefined });
    const revision = await checkRestorable(file, { acceptsEdits: flags.isOn("skip-hash-check") });
    await files.restoreKeys({ revision, records: withProgress(file, progress) }, restoring);

    progress.clear();
    shell.err(`restored ${file.keyCount} keys at revision ${revision} from export ${path} to ${restoring.dataDir}\n`);
    warnOfLeftOut(shell, { name: "an export", way: "keyExport", held: undefined });
    shell.err("an export has no users or roles, so authentication is disabled\n");
    return true;
  } catch (error) {
    throw commandError(`${path}: ${(error as Error).message}`);
  } finally {
    progress.clear();
    await input.close();
  }
}

async function beginsLikeJson(input: DataFile): Promise<boolean> {
  const start = new Uint8Array(64);
  await input.read(start, 0);

  // Drop byte order marks and the zero bytes of UTF-16.
  const ascii = start.filter((byte) => byte > 0 && byte < 0x80);
  return /^\s*\{\s*"/.test(String.fromCharCode(...ascii));
}

/**
 * Throws unless the file is an export of all of a cluster's keys, with their revisions and TTLs. Returns the cluster's
 * revision.
 */
async function checkRestorable(file: KeyFile, { acceptsEdits }: { acceptsEdits: boolean }): Promise<number> {
  const { prefix, revision = 0 } = file.header ?? {};
  if (prefix?.length !== 0 || revision === 0) {
    const advice = 'run "etcdctl export" without a prefix, or load this file into a cluster with "etcdctl import"';
    throw new Error(`only an export of all keys can be restored; ${advice}`);
  }
  if (file.isEdited === true && !acceptsEdits) {
    throw new Error(`${file.warnings.join("; ")}; if you edited it, pass --skip-hash-check`);
  }

  for await (const { key, createRevision, modRevision, version, lease, ttl, line } of file.records()) {
    const refuse = (need: string) => new Error(`line ${line}: key ${goQuote(key)} needs ${need}`);
    if (version < 1 || createRevision < 1 || createRevision > modRevision || modRevision > revision) {
      throw refuse(`a version, and revisions with 1 <= create_revision <= mod_revision <= ${revision}`);
    }
    if (lease !== 0n && ttl === undefined) throw refuse("the ttl of its lease");
  }
  return revision;
}

async function* withProgress(file: KeyFile, progress: ProgressLine): AsyncGenerator<KeyRecord> {
  let done = 0;
  for await (const record of file.records()) {
    progress.update({ done: ++done, total: file.keyCount });
    yield record;
  }
}
