/** `npm run bench -- release`: compares this build with the last release, under the loads of the performance page. */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { buildRelease, releasedCommits } from "@etcd-ts/test";
import { positive, runCommand } from "../measuring/command.ts";
import { sections, sectionsNamed } from "./performance-page/index.ts";

/** Runs the command and returns its exit code. `ours` is the server to measure. */
export function main(args: string[], ours: string): Promise<number> {
  return runCommand(async () => {
    const { values } = parseArgs({
      args,
      options: {
        only: { type: "string", default: "three-members,production,one-member" },
        rounds: { type: "string", default: "9" },
        scale: { type: "string", default: "1" },
      },
    });
    const names = sectionsNamed(values.only);
    const effort = { rounds: positive("--rounds", values.rounds), scale: positive("--scale", values.scale) };

    const { commit, root } = await buildRelease(releasedCommits.at(-1)!);
    console.log(`The second figure of each pair, and each column "etcd", is for release ${commit}.`);
    for (const name of names) {
      const { blocks, method } = await sections[name]!({ ...effort, binaries: { ours, etcd: join(root, "bin/etcd") } });
      console.log(`\n${[...blocks, `${method}.`].join("\n\n")}`);
    }
  });
}
