export type { ClientPorts, ClockJumps, Target, Transport } from "./client-ports.ts";
