export { memberBehind, type ProxyProcess, startProxy } from "./proxy-process.ts";
