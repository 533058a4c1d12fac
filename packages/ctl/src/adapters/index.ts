export { Input } from "./input.ts";
export { NodeShell } from "./node-shell.ts";
export { runProcess } from "./run-process.ts";
