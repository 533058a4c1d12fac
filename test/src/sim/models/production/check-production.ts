/** Searches every sequence of the model's events, breadth first, and merges equal states. */
import { createHash } from "node:crypto";
import { after, nextEvents } from "./events.ts";
import { BrokenPromise, emptyWorld, keyOf, type World } from "./world.ts";

const running = ["startEmpty 0", "write 0"];

/** The sequences from whose end a search begins. */
export const setUps: Readonly<Record<string, readonly string[]>> = {
  "a changed backup URL": [...running, "changeUrl 0", "write 0", "lose 0"],
  "a look at an earlier point": [...running, "write 0", "lose 0", "restoreEarlier 1", "stop 1"],
  "a fail-back": [...running, "stop 0", "promoteApart 1", "write 1", "stop 1", "promoteApart 0"],
  "a quorum recovery": [...running, "stop 0", "recover 0", "write 0", "lose 0"],
  "a prune": [...running, "stop 0", "startEmpty 0", "write 0", "prune 0"],
  "an expired lease": [...running, "stop 0", "startEmpty 0", "expire 0", "stop 0"],
  "a replaced member": [...running, "replaceMember 0", "write 0", "lose 0"],
  "a drill during an outage": [...running, "restore 1", "stop 0", "write 1"],
  "a restore that starts later": [...running, "write 0", "stop 0", "prepareEarlier 0"],
  "a restore while production runs": [...running, "prepareNewest 0", "prepareNewest 1"],
  "a clone": [...running, "stop 0", "start 0", "write 0", "image0 1", "write 1"],
  "two records at once": [...running, "restore 1", "stop 0", "stop 1", "setBoth 0"],
  "lost records": [...running, "restore 1", "loseRecords 0"],
  "an empty bootstrap beside production": [...running, "bootstrap 1"],
  "the loss of a cluster without writes": ["startEmpty 0", "lose 0", "bootstrap 0"],
};

/** The outcome of a search. `breach` names a broken promise, and a sequence that breaks it. */
export interface Search {
  readonly states: number;
  readonly transitions: number;
  readonly breach?: string;
}

/** A state, and the events that lead to it. */
interface Path {
  readonly world: World;
  readonly events: string[];
}

/** Checks every sequence of up to `depth` events after a set-up. `depth` is at least 2. */
export function search(setUp: readonly string[], depth: number): Search {
  const seen = new Set<string>();
  let transitions = 0;
  let trace: string[] = [];

  try {
    let start = emptyWorld();
    for (const event of setUp) {
      trace.push(event);
      start = after(start, event) ?? fail(`the set-up's event "${event}" cannot happen`);
    }

    /** Checks every event after a state, and returns the states that are new, unless it is the last step. */
    const expand = ({ world, events }: Path, { isLast }: { readonly isLast: boolean }): Path[] =>
      nextEvents(world).flatMap((event) => {
        trace = [...events, event];
        const reached = after(world, event);
        transitions += Number(reached !== undefined);
        if (reached === undefined || isLast) return [];

        const key = createHash("md5").update(keyOf(reached)).digest("binary");
        return seen.size < seen.add(key).size ? { world: reached, events: trace } : [];
      });

    let level: Path[] = [{ world: start, events: trace }];
    for (let left = depth; left > 2; left--) level = level.flatMap((path) => expand(path, { isLast: false }));

    // The states before the last event are too many to keep.
    for (const path of level) for (const next of expand(path, { isLast: false })) expand(next, { isLast: true });
  } catch (error) {
    if (!(error instanceof BrokenPromise)) throw error;
    return { states: seen.size, transitions, breach: `${error.message}, after: ${trace.join(", ")}` };
  }
  return { states: seen.size, transitions };
}

function fail(message: string): never {
  throw new BrokenPromise(message);
}

/** Searches from every set-up, and prints the results. Returns the exit code. */
export function checkProduction({ depth }: { readonly depth: number }, print: (line: string) => void): number {
  let code = 0;
  for (const [name, setUp] of Object.entries(setUps)) {
    const begunMs = performance.now();
    const { states, transitions, breach } = search(setUp, depth);
    const seconds = ((performance.now() - begunMs) / 1000).toFixed(1);

    print(`${name}: ${states} states expanded, ${transitions} events checked, ${seconds} s: ${breach ?? "ok"}`);
    if (breach !== undefined) code = 1;
  }
  return code;
}
