/**
 * Runs every command in the etcd 2, 0.4 and 0.2 documents, with real curl and real flags. `--only 0.4` selects a
 * document, `--chapter WORD` the chapters whose title contains the word, and `--exec "PROGRAM FLAGS"` another server.
 *
 * The documents name fixed ports, so each runs in a network namespace of its own. With `--here`, or where the system
 * allows no namespaces, they run one after another on this machine's loopback, where ports such as 2379, 2380, 4001 and
 * 7001 must be free.
 */
import {
  bin,
  type Check,
  type CheckContext,
  defineSuite,
  expectNoComplaints,
  Program,
  runProgram,
} from "../../harness/index.ts";
import { api02 } from "./api-0-2.ts";
import { api04 } from "./api-0-4.ts";
import { apiV2 } from "./api-v2.ts";
import { plainStart } from "./plain-start.ts";
import { runChapter } from "./run-chapter.ts";
import type { ApiDocument, Chapter, Run, Step } from "./step.ts";

/** The etcd documents whose example commands are run. */
const documents: readonly ApiDocument[] = [apiV2, api04, api02, plainStart];

/** The `unshare` arguments that run the command that follows them in a new network namespace. */
const unshareArgs = [
  "--net",
  ...(process.getuid?.() === 0 ? [] : ["--map-root-user"]),
  "sh",
  "-c",
  'ip link set lo up && exec "$@"',
  "sh",
];

/** Runs the example commands of the etcd documents, and returns the exit code. */
export const main = defineSuite({
  name: "seeds",
  options: { chapter: "", exec: bin("etcd"), verbose: false, here: false },
  concurrency: documents.length,
  checks: async ({ options: { chapter, exec, verbose, here } }) => {
    const isIsolated = !here && (await runProgram("unshare", [...unshareArgs, "true"])).code === 0;
    if (!here && !isIsolated) console.log("seeds: no network namespaces, so the documents use this machine's ports");

    const args = ["--exec", exec];
    if (chapter !== "") args.push(`--chapter=${chapter}`);
    if (verbose) args.push("--verbose");

    return documents
      .map(({ name, chapters }) => ({ name, chapters: chapters.filter(({ title }) => title.includes(chapter)) }))
      .filter(({ chapters }) => chapters.length > 0)
      .map(
        ({ name, chapters }): Check => ({
          name,
          needs: ["curl", "openssl"],
          isExclusive: !isIsolated,
          timeoutMs: 20 * 60_000,
          run: async (context) => {
            if (isIsolated) await runIsolated(context, { args: [...args, "--only", name], verbose });
            else await runChapters(context, { chapters, exec, verbose });
            return `${chapters.flatMap(({ steps }) => steps).filter(isCommand).length} commands`;
          },
        }),
      );
  },
});

/** Runs this suite in a child process in a new network namespace. The child's artifacts become part of this run's. */
async function runIsolated(
  { print }: CheckContext,
  { args, verbose }: { args: readonly string[]; verbose: boolean },
): Promise<void> {
  const script = `import { main } from "${import.meta.url}"; process.exit(await main(process.argv.slice(1)));`;
  const node = [process.execPath, "--input-type=module", "--eval", script, "--"];
  const program = new Program(["unshare", ...unshareArgs, ...node, "--here", ...args]);

  const { code } = await program.exited;
  if (code !== 0) throw new Error(`in its network namespace:\n${program.output}`);
  if (verbose) print(program.output);
}

async function runChapters(
  { print }: CheckContext,
  { chapters, exec, verbose }: { chapters: readonly Chapter[]; exec: string; verbose: boolean },
): Promise<void> {
  const complaints: string[] = [];
  for (const chapter of chapters) {
    if (verbose) print(chapter.title);
    complaints.push(...(await runChapter(chapter, exec.split(" "))));
  }
  expectNoComplaints(complaints);
}

function isCommand(step: Step): step is Run {
  return "run" in step || "watch" in step || "start" in step;
}
