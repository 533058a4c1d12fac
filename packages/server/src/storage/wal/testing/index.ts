export { type DurableLog, DurableWal } from "./durable-wal.ts";
