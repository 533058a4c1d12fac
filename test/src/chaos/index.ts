export { type Arena, openArena } from "./arena.ts";
export { checkersFail, detectsLoss, survivesFaults } from "./journal/main.ts";
