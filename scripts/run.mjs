// `npm run bench -- [NAME] [OPTIONS]` and `npm run suite -- NAME [OPTIONS]`: runs a program of programs.mjs.
import { programs } from "./programs.mjs";

const [kind, ...args] = process.argv.slice(2);
const isNamed = args.length > 0 && !args[0].startsWith("-");
const name = isNamed ? args.shift() : kind === "bench" ? "compare" : "";
if (Object.hasOwn(programs[kind], name)) await programs[kind][name](args);
else {
  if (isNamed) console.error(`unknown name "${name}"`);
  console.error(`usage: npm run ${kind} -- NAME [OPTIONS]\nnames: ${Object.keys(programs[kind]).join(", ")}`);
  process.exit(2);
}
