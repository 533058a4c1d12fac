// `npm test -- --watch`. Node's own watch mode would not compile, and would miss the sources of the bundled commands.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, watch } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { root, testFolders } from "../setup.mjs";

/** Time for an editor or a formatter to finish writing its files. */
const settleMs = 100;

/** Runs Node with these arguments now, and again after each change of a source file. It never resolves. */
export async function runOnChange(args) {
  let notify;
  // Watch each folder by itself: Node 20's recursive mode loses a file that an editor saves by renaming.
  for (const folder of sourceFolders()) watch(folder, (_event, name) => /^\.|~$/.test(name) || notify());

  while (true) {
    const changed = new Promise((resolve) => {
      notify = resolve;
    });
    await once(spawn(process.execPath, args, { stdio: "inherit" }), "exit");

    console.log("\nwaiting for a change; press Ctrl-C to stop");
    await changed;
    await setTimeout(settleMs);
  }
}

function sourceFolders() {
  const tops = testFolders().map((folder) => join(root, folder, "../src"));
  const entries = tops.flatMap((top) => readdirSync(top, { recursive: true, withFileTypes: true }));
  return new Set(entries.map(({ parentPath }) => parentPath));
}
