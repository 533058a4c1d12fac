/** Finds the address at which other hosts most likely reach this one. */
import { readFileSync } from "node:fs";
import { networkInterfaces } from "node:os";

/**
 * Returns the IPv4 address of the default route's interface; undefined if there is none or the routes cannot be read.
 */
export function defaultHost(routesFile = "/proc/net/route"): string | undefined {
  let text: string;
  try {
    text = readFileSync(routesFile, "utf8");
  } catch {
    return undefined;
  }

  // Columns: interface, destination, gateway, flags, reference count, use, metric, mask.
  const routes = text.split("\n").map((line) => line.split("\t"));
  const everywhere = routes.filter(([, destination, , , , , , mask]) => Number(destination) + Number(mask) === 0);
  const [best] = everywhere.sort((left, right) => Number(left[6]) - Number(right[6]));
  return best && networkInterfaces()[best[0]!]?.find(({ family }) => family === "IPv4")?.address;
}
