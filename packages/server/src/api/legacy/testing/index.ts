export type { Asked, ServedDialect } from "./ask.ts";
export { askHandler, serveDialect, settled, textOf } from "./ask.ts";
export { dialectHandlers } from "./dialect-handlers.ts";
export type { Dialect } from "./in-process-member.ts";
export { InProcessMember } from "./in-process-member.ts";
