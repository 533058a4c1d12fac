export { emitWarning } from "./emit-warning.ts";
