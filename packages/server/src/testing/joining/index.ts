export type { JoiningHost } from "./joining-host.ts";
export { JoiningWorld } from "./joining-world.ts";
export { simulateJoining } from "./simulate-joining.ts";
