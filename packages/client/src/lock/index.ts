export { Deadline, errorOf } from "./deadline.ts";
export { Election, Leadership } from "./election.ts";
export { Lock } from "./lock.ts";
export { type QueueParts, type TurnOptions, takeTurn } from "./queue.ts";
