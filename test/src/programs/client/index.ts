export { type ClientCheck, clientChecks } from "./checks.ts";
export { countAndHold } from "./count-and-hold.ts";
export { surviveCuts } from "./cuts.ts";
export { FlakyProxy } from "./flaky-proxy.ts";
