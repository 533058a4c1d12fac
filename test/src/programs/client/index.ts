export { type ClientCheck, clientChecks } from "./checks.ts";
export { surviveCuts } from "./cuts.ts";
export { FlakyProxy } from "./flaky-proxy.ts";
