// `npm run chaos [-- --minutes N] [--seed N] [--only NAME,…] [--arena namespaces|simulated]`: see test/src/chaos/main.ts.
import { runInNamespaces } from "./in-namespaces.mjs";

await runInNamespaces(import.meta.url, "../test/dist/chaos/main.js");
