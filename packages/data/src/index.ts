/** Data formats that etcdctl and the dashboard share. This code also runs in browsers. */
export * from "./access/index.ts";
export * from "./changes/index.ts";
export * from "./clients/index.ts";
export * from "./formats/index.ts";
export * from "./keys/index.ts";
export * from "./kubernetes/index.ts";
export * from "./lines/index.ts";
