// `npm run suite -- witness [--only NAME,…] [--sample]`: see test/src/witness/run.ts.
import { runInNamespaces } from "./in-namespaces.mjs";

await runInNamespaces(import.meta.url, "../test/dist/witness/run.js");
