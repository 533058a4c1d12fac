export { emitWarning } from "./emit-warning.ts";
export { nodePorts, type TlsOptions } from "./node-ports.ts";
