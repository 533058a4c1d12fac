import { globalRule } from "./global-rules.ts";
import { testSamples } from "./rule-samples.ts";

const path = "packages/server/src/state/lease/lessor.ts";

testSamples("globalRule() refuses", globalRule, [
  { name: "the wall clock", path, text: "const a = Date.now();", expected: ["1 Date.now outside adapters/"] },
  {
    name: "a test of the platform in another adapter",
    path: "packages/server/src/adapters/os/node-disk.ts",
    text: 'const a = process.platform === "linux";',
    expected: ["1 process.platform outside adapters/system/"],
  },
  {
    name: "a Date of the current time",
    path,
    text: "const a = new Date();\nconst b = Date();",
    expected: ["1 new Date()", "2 Date()"],
  },
  {
    name: "random number sources",
    path,
    text: "const a = Math.random();\ncrypto.randomUUID();",
    expected: ["1 Math.random", "2 crypto"],
  },
  {
    name: "timers, setImmediate and queueMicrotask",
    path,
    text: "setTimeout(f, 1);\nsetInterval(f, 1);\nsetImmediate(f);\nqueueMicrotask(f);\nAbortSignal.timeout(1);",
    expected: ["1 setTimeout", "2 setInterval", "3 setImmediate", "4 queueMicrotask", "5 AbortSignal.timeout"],
  },
  {
    name: "the process, Buffer and performance, as types too",
    path,
    text: "process.exit(1);\nlet a: Buffer;\nperformance.now();\nlet b: NodeJS.Timeout;",
    expected: ["1 process", "2 Buffer", "3 performance", "4 NodeJS"],
  },
  {
    name: "a timer reached through globalThis",
    path,
    text: "globalThis.setTimeout(f, 1);",
    expected: ["1 globalThis"],
  },
  {
    name: "setImmediate in a testing/ folder",
    path: "packages/raft/src/testing/network.ts",
    text: "setImmediate(f);",
    expected: ["1 setImmediate"],
  },
  {
    name: "timers in the composition root",
    path: "packages/server/src/main.ts",
    text: "setTimeout(() => process.exit(), 1);",
    expected: ["1 setTimeout"],
  },
  {
    name: "browser globals in dashboard views",
    path: "packages/dashboard/src/ui/a.tsx",
    text: "const a = <b title={document.title} />;\nlocation.hash;",
    expected: ["1 document", "2 location"],
  },
]);

testSamples("globalRule() accepts", globalRule, [
  {
    name: "properties and methods that are named like a banned global",
    path,
    text:
      "interface A { process(): void; fetch: number }\na.process();\nconst b = { performance: 1 };\n" +
      "const { fetch: c } = a;",
    expected: [],
  },
  {
    name: "a local variable that shadows a banned global",
    path,
    text: "function f(process: number) { return process; }",
    expected: [],
  },
  { name: "a date made from a number", path, text: "const a = new Date(wallMs).toISOString();", expected: [] },
  { name: "the clock in adapters/", path: "packages/server/src/adapters/clock.ts", text: "Date.now();", expected: [] },
  { name: "tests", path: "packages/server/src/state/lease/lessor.test.ts", text: "setImmediate(f);", expected: [] },
  {
    name: "browser globals in the dashboard's adapters",
    path: "packages/dashboard/src/adapters/page.ts",
    text: "document.title;",
    expected: [],
  },
  { name: "the name of a browser global in server code", path, text: "location.hash;", expected: [] },
  { name: "process in benchmark tools", path: "bench/src/load.ts", text: "process.exit();", expected: [] },
  { name: "process in main.ts", path: "packages/server/src/main.ts", text: "process.argv;", expected: [] },
]);
