/** The comparison of routine days as a check of the clients suite. It runs in namespaces, where it may drop packets. */
import { join } from "node:path";
import type { Check } from "../../../harness/index.ts";
import { workingTree } from "../../../upgrade/index.ts";
import { buildAll } from "./builds.ts";
import type { routineOptions } from "./compare.ts";
import { events } from "./events.ts";
import { trials } from "./trials.ts";

/** Returns the check, whose parts are the routine events and the trials. */
export function routineDays(options: typeof routineOptions, isSample: boolean): Check {
  return {
    name: "routine days",
    parts: [...events.keys(), ...Object.keys(trials)],
    needs: ["go", "curl", "openssl", "/usr/bin/python3"],
    isExclusive: true,
    timeoutMs: 120 * 60_000,

    async run({ parts }) {
      // Fill the cache now, because nothing can be downloaded inside the namespaces.
      await buildAll(options);

      const args = [
        `--reference=${options.reference}`,
        options.judged !== "" && `--judged=${options.judged}`,
        options.verbose && "--verbose",
        options.once && "--once",
        parts.length > 0 && `--only=${parts.join()}`,
        isSample && "--sample",
      ];
      const { runInNamespaces } = await import(join(workingTree, "scripts/testing/in-namespaces.mjs"));
      const code = await runInNamespaces(new URL("compare.js", import.meta.url).href, args.filter(Boolean));
      if (code !== 0) throw new Error("an event or a trial failed; see above");
    },
  };
}
