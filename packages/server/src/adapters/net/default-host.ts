/** Finds the address at which other hosts most likely reach this one. */
import { networkInterfaces } from "node:os";
import { readProcFile } from "../read-proc-file.ts";

/**
 * Returns the IPv4 address of the default route's interface; undefined if there is none or the routes cannot be read.
 */
export function defaultHost(routesFile = "/proc/net/route"): string | undefined {
  // Columns: interface, destination, gateway, flags, reference count, use, metric, mask.
  const routes = readProcFile(routesFile)
    .split("\n")
    .map((line) => line.split("\t"));
  const everywhere = routes.filter(([, destination, , , , , , mask]) => Number(destination) + Number(mask) === 0);
  const [best] = everywhere.sort((left, right) => Number(left[6]) - Number(right[6]));
  return best && networkInterfaces()[best[0]!]?.find(({ family }) => family === "IPv4")?.address;
}
