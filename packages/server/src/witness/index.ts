export { probeStore } from "./probe-store.ts";
