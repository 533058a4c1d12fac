/** The address under which other machines most likely reach this one. */
import { readFileSync } from "node:fs";
import { networkInterfaces } from "node:os";

/** This machine's IPv4 address on the way to everywhere else; `undefined` without such a way, and where Linux does not tell. */
export function defaultHost(routesFile = "/proc/net/route"): string | undefined {
  let text: string;
  try {
    text = readFileSync(routesFile, "utf8");
  } catch {
    return undefined;
  }
  // Interface, destination, gateway, flags, references, uses, metric, mask.
  const routes = text.split("\n").map((line) => line.split("\t"));
  const everywhere = routes.filter(([, destination, , , , , , mask]) => Number(destination) + Number(mask) === 0);
  const [best] = everywhere.sort((left, right) => Number(left[6]) - Number(right[6]));
  return best && networkInterfaces()[best[0]!]?.find(({ family }) => family === "IPv4")?.address;
}
