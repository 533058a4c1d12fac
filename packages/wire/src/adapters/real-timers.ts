/** Captures Node's timers, because with a test framework's fake timers, no request would ever be flushed. */
import { clearTimeout, setImmediate, setTimeout } from "node:timers";

type Timers = Pick<typeof globalThis, "clearTimeout" | "setImmediate" | "setTimeout">;

// The server's bundle has its own copy of this module, and is loaded only when a test starts a server.
const key = Symbol.for("etcd-ts.timers");
if (!(key in globalThis)) Object.defineProperty(globalThis, key, { value: { clearTimeout, setImmediate, setTimeout } });

/** Node's timer functions as of the program's first import of this project. */
export const realTimers: Timers = Reflect.get(globalThis, key);
