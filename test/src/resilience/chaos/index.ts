export { type Arena, openArena } from "./arena.ts";
export { DatabaseArena } from "./journal/database-arena.ts";
export { journalFaultNames } from "./journal/journal-cast.ts";
export { checkersFail, detectsLoss, survivesFaults } from "./journal/main.ts";
