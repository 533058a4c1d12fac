export { type Arena, openArena } from "./arena.ts";
