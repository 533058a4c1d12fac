export { makeCa, makeCert } from "./make-certificates.ts";
export { runPage } from "./run-page.ts";
export { freshDirectory } from "./start-member.ts";
