export { type ClaimOptions, claimTick, type TickClaim } from "./claim-tick.ts";
export { Election, Leadership, type ObserveOptions } from "./election.ts";
export { Lock } from "./lock.ts";
export { type LockOptions, type QueueParts, type Turn, type TurnOptions, takeTurn } from "./queue.ts";
