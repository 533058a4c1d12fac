/**
 * Lets a command line tool run as root on the files of a member that runs as another user. What the tool creates in a
 * data directory, a witness folder or an archive gets the owner of the folder that holds it, and the tool follows no
 * link of that user to the files of others.
 *
 * The tool stays root, because the member's user often cannot read its input, its installation or the path to a
 * container's volume. Servers are not affected.
 */
import * as fs from "node:fs";
import { dirname, resolve } from "node:path";
import { memberPaths } from "../../member/index.ts";
import { createOwnerCalls } from "./owner-calls.ts";

/** The depth below `member` of the deepest files: `store/<generation>/data.mdb`. */
const depthMax = 3;
const { inheritOwner, refuseForeignLinks } = createOwnerCalls(fs);
/** The absolute paths of the data and WAL directories of the running command; undefined unless root runs a command. */
let guarded: readonly string[] | undefined;

/**
 * Runs a command that may write to `directories`, which are data or WAL directories, and to any witness folder or
 * archive. It adds nothing unless the process runs as root. Calls must not overlap.
 */
export async function guardingOwners(directories: readonly string[], command: () => Promise<void>): Promise<void> {
  if (process.geteuid?.() !== 0) return await command();

  const paths = directories.map((directory) => resolve(directory));
  for (const path of paths) await checkLinks(path);

  guarded = paths;
  try {
    await command();
  } finally {
    guarded = undefined;
    // The store does not create its files through `NodeDisk`. This also repairs what an interrupted command has left.
    for (const dataDir of paths) {
      const { member } = memberPaths({ dataDir });
      const folder = await fs.promises.stat(member).catch(() => undefined);
      if (folder !== undefined && folder.uid !== 0) await handOver(member);
    }
  }
}

/** Returns whether root is running a command under `guardingOwners`. */
export function isGuardingOwners(): boolean {
  return guarded !== undefined;
}

/** Passes on the ownership of a new file or folder, if it lies in a guarded directory or leads to one. */
export async function noteCreated(name: string): Promise<void> {
  if (guarded === undefined) return;

  const path = resolve(name);
  const isRelated = (directory: string) => path.startsWith(`${directory}/`) || `${directory}/`.startsWith(`${path}/`);
  if (guarded.some(isRelated)) await inheritOwner(path);
}

/** Rejects if a link on the way to a directory, or among the files that a tool opens in it, must not be followed. */
async function checkLinks(dataDir: string): Promise<void> {
  const checkBelow = async (folder: string, depth: number) => {
    await refuseForeignLinks(folder);
    for (const entry of await entriesOf(folder)) {
      const path = `${folder}/${entry.name}`;
      if (depth > 1 && !entry.isFile()) await checkBelow(path, depth - 1);
      else if (entry.isSymbolicLink()) await refuseForeignLinks(path);
    }
  };

  await checkBelow(dataDir, 1);
  await checkBelow(memberPaths({ dataDir }).member, depthMax);
}

/** Passes the ownership of a folder on to everything below it. */
async function handOver(folder: string, depth = depthMax): Promise<void> {
  for (const entry of await entriesOf(folder)) {
    const path = `${folder}/${entry.name}`;
    await inheritOwner(path);

    // A link can lead to another disk. Follow it only to a folder of the same user.
    const isOwnLink = entry.isSymbolicLink() && (await isOwnersLink(path));
    if (depth > 1 && (entry.isDirectory() || isOwnLink)) await handOver(path, depth - 1);
  }
}

async function isOwnersLink(path: string): Promise<boolean> {
  const uidOf = (at: string) =>
    fs.promises.stat(at).then(
      ({ uid }) => uid,
      () => 0,
    );
  const owner = await uidOf(dirname(path));
  return owner !== 0 && owner === (await uidOf(path));
}

function entriesOf(folder: string): Promise<fs.Dirent[]> {
  return fs.promises.readdir(folder, { withFileTypes: true }).catch(() => []);
}
