/**
 * The table of trials: what a user does with the defaults or with old files. A trial has one right outcome, so it needs
 * no reference. Each runs in a network namespace of its own.
 */
import type { Resources } from "../../../harness/index.ts";
import type { Builds } from "./builds.ts";
import { checkDefaultEndpoints } from "./default-endpoints.ts";
import { chartValues, initFolder } from "./installations.ts";
import { checkOldFiles } from "./old-files.ts";

interface Trial {
  readonly needs: readonly string[];
  readonly isInSample?: true;
  run(builds: Builds, resources: Resources): Promise<string>;
}

/** Every trial by its name. */
export const trials: Readonly<Record<string, Trial>> = {
  "default endpoints": { needs: ["npm", "etcdctl"], isInSample: true, run: checkDefaultEndpoints },
  "restore of an old init folder": {
    needs: [],
    isInSample: true,
    run: (...args) => checkOldFiles(initFolder, ...args),
  },
  "restore of old chart values": { needs: ["helm"], run: (...args) => checkOldFiles(chartValues, ...args) },
};
