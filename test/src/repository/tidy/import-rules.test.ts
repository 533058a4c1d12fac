import assert from "node:assert/strict";
import { test } from "node:test";
import { circleFindings, importRule } from "./import-rules.ts";
import { testSamples } from "./rule-samples.ts";
import { parseSource } from "./source.ts";

const server = "packages/server/src";

testSamples("importRule() refuses", importRule, [
  {
    name: "an import of a package from a higher layer",
    path: "packages/raft/src/log.ts",
    text: 'import { a } from "@etcd-ts/proto";',
    expected: ["1 package raft may not import proto"],
  },
  {
    name: "a package imported by path",
    path: `${server}/peer/stream.ts`,
    text: 'import { a } from "@etcd-ts/wire/dist/frames.js";',
    expected: ["1 @etcd-ts/wire/dist/frames.js: import packages by their name only"],
  },
  {
    name: "a relative path into another package",
    path: `${server}/peer/stream.ts`,
    text: 'import { a } from "../../../wire/src/index.ts";',
    expected: ["1 ../../../wire/src/index.ts leaves the package"],
  },
  {
    name: "a package that imports itself by name",
    path: "packages/wire/src/frames.ts",
    text: 'export { a } from "@etcd-ts/wire";',
    expected: ["1 @etcd-ts/wire is this package"],
  },
  {
    name: "an import that bypasses another folder's index.ts",
    path: `${server}/state/apply/apply.ts`,
    text: 'import { a } from "../mvcc/store.ts";',
    expected: ["1 ../mvcc/store.ts is inside folder state/mvcc: import its index.ts"],
  },
  {
    name: "an import from a higher layer, even in a type",
    path: `${server}/state/mvcc/store.ts`,
    text: 'import { a } from "../lease/index.ts";\nexport type B = import("../../member/index.ts").B;',
    expected: ["1 state/mvcc may not import state/lease", "2 state/mvcc may not import member"],
  },
  {
    name: "an import of an optional feature from member/",
    path: `${server}/member/member.ts`,
    text: ["features/backup", "features/replica", "features/journal", "features/limits", "features"]
      .map((name) => `import "../${name}/index.ts";`)
      .join("\n"),
    expected: ["features/backup", "features/replica", "features/journal", "features/limits", "features"].map(
      (name, i) => `${i + 1} member may not import ${name}`,
    ),
  },
  {
    name: "a feature that imports features/index.ts",
    path: `${server}/features/backup/backup.ts`,
    text: 'import { a } from "../index.ts";',
    expected: ["1 features/backup may not import features"],
  },
  {
    name: "an import between two folders of the same layer",
    path: `${server}/state/lease/lessor.ts`,
    text: 'import { a } from "../auth/index.ts";',
    expected: ["1 state/lease may not import state/auth"],
  },
  {
    name: "an import of the v2 API from the v3 API",
    path: `${server}/api/v3/kv.ts`,
    text: 'import { a } from "../v2/index.ts";',
    expected: ["1 api/v3 may not import api/v2"],
  },
  {
    name: "an import of composition/ from a lower layer",
    path: `${server}/adapters/clock.ts`,
    text: 'import { a } from "../composition/index.ts";',
    expected: ["1 adapters may not import composition"],
  },
  {
    name: "a dynamic import of the package's root from a subfolder",
    path: `${server}/storage/wal/segment.ts`,
    text: 'const a = await import("../../index.ts");',
    expected: ["1 folder storage/wal imports the package's root"],
  },
  {
    name: "an import from a folder that is not assigned to a layer",
    path: `${server}/stuff/a.ts`,
    text: 'import { a } from "../storage/wal/index.ts";',
    expected: ["1 folder stuff has no level"],
  },
  {
    name: "an import of testing/ from production code",
    path: `${server}/storage/wal/segment.ts`,
    text: 'import { a } from "./testing/disk.ts";\nimport { b } from "@etcd-ts/raft/testing";',
    expected: ["1 production code imports ./testing/disk.ts", "2 production code imports @etcd-ts/raft/testing"],
  },
  {
    name: "an import of a node: module outside adapters/",
    path: `${server}/storage/wal/segment.ts`,
    text: 'import { open } from "node:fs/promises";',
    expected: ["1 node:fs/promises outside adapters/"],
  },
  {
    name: "an impure function next to a pure one",
    path: `${server}/lib/sha1.ts`,
    text: 'import { createHash, randomBytes } from "node:crypto";',
    expected: ["1 node:crypto outside adapters/"],
  },
  {
    name: "a pure function of Node in a package that browsers load",
    path: "packages/data/src/digest.ts",
    text: 'import { createHash } from "node:crypto";',
    expected: ["1 node:crypto outside adapters/"],
  },
  {
    name: "an import of a package's /node entry point outside adapters/",
    path: `${server}/api/v3/serve.ts`,
    text: 'import { listen } from "@etcd-ts/wire/node";',
    expected: ["1 @etcd-ts/wire/node outside adapters/"],
  },
  {
    name: "a port that loads a /node entry point, instead of importing only its types",
    path: "packages/ctl/src/ports/archives.ts",
    text: 'import type { A } from "@etcd-ts/server/node";\nimport { type B } from "@etcd-ts/server/node";',
    expected: ["2 @etcd-ts/server/node outside adapters/"],
  },
  {
    name: "an import of node:timers in a testing/ folder",
    path: `${server}/storage/wal/testing/disk.ts`,
    text: 'import { setTimeout } from "node:timers/promises";',
    expected: ["1 node:timers/promises outside adapters/"],
  },
  {
    name: "a third-party import in a package that must have no dependencies",
    path: "packages/wire/src/frames.ts",
    text: 'import { a } from "pino";',
    expected: ["1 package wire imports nothing, but here pino"],
  },
  {
    name: "a library that is not on the allowlist, or is imported outside its allowed folder",
    path: `${server}/state/mvcc/store.ts`,
    text: 'import { a } from "left-pad";\nimport { open } from "lmdb";',
    expected: ["1 library left-pad is not in the list", "2 library lmdb belongs into adapters"],
  },
]);

testSamples("importRule()", importRule, [
  {
    name: "refuses a fixture that imports a higher layer",
    path: `${server}/member/testing/host.ts`,
    text: 'import { a } from "../../features/index.ts";',
    expected: ["1 member may not import features"],
  },
  {
    name: "refuses a test that imports the package's top-level testing/ folder",
    path: `${server}/composition/process/start.test.ts`,
    text: 'import { a } from "../../testing/index.ts";',
    expected: ["1 composition may not import testing"],
  },
  {
    name: "refuses a v2 API test that imports the legacy API, which is built on v2",
    path: `${server}/api/v2/keys.test.ts`,
    text: 'import { a } from "../legacy/testing/index.ts";',
    expected: ["1 api/v2 may not import api/legacy"],
  },
  {
    name: "accepts a test that imports fakes from a lower layer, and a folder of its own layer",
    path: `${server}/state/auth/authorizer.test.ts`,
    text: 'import { a } from "../../ports/testing/index.ts";\nimport { b } from "../lease/index.ts";',
    expected: [],
  },
]);

testSamples("importRule() accepts", importRule, [
  {
    name: "imports of lower layers through index.ts, and of files in lib/",
    path: `${server}/state/apply/apply.ts`,
    text:
      'import { a } from "../mvcc/index.ts";\nimport { assert } from "../../lib/assert.ts";\n' +
      'import { c } from "@etcd-ts/proto";',
    expected: [],
  },
  {
    name: "direct imports of files in the same folder, a subfolder or the parent folder",
    path: `${server}/api/v3/kv.ts`,
    text:
      'import { a } from "./range.ts";\nimport { b } from "./watch/stream.ts";\n' +
      'import { c } from "../authorise.ts";',
    expected: [],
  },
  {
    name: "a pure function of Node in any folder of the server",
    path: `${server}/lib/sha1.ts`,
    text: 'import { createHash } from "node:crypto";',
    expected: [],
  },
  {
    name: "node: and libraries in adapters/",
    path: `${server}/adapters/lmdb-backend.ts`,
    text:
      'import { open } from "lmdb";\nimport { join } from "node:path";\n' +
      'import { listen } from "@etcd-ts/wire/node";',
    expected: [],
  },
  {
    name: "an import of the shared api/http from another API",
    path: `${server}/api/ops/health.ts`,
    text: 'import { a } from "../http/index.ts";',
    expected: [],
  },
  {
    name: "imports of adapters and /node entry points from composition/",
    path: `${server}/composition/process/start-server.ts`,
    text: 'import { a } from "../../adapters/index.ts";\nimport { b } from "@etcd-ts/wire/node";',
    expected: [],
  },
  {
    name: "imports of adapters, config and node: modules from main.ts",
    path: `${server}/main.ts`,
    text:
      'import { a } from "./adapters/index.ts";\nimport { b } from "./config/index.ts";\n' +
      'import { argv } from "node:process";',
    expected: [],
  },
  {
    name: "a generated file that bypasses another folder's index.ts",
    path: "packages/proto/src/generated/rpc.ts",
    text: 'import { a } from "../codec/reader.ts";',
    expected: [],
  },
  {
    name: "imports of test libraries in a contract suite",
    path: `${server}/ports/testing/backend-contract.ts`,
    text: 'import { test } from "node:test";\nimport assert from "node:assert/strict";\nimport fc from "fast-check";',
    expected: [],
  },
  {
    name: "imports of node: modules, libraries and testing/ in a test",
    path: "packages/raft/src/log.test.ts",
    text: 'import { test } from "node:test";\nimport fc from "fast-check";\nimport { a } from "./testing/network.ts";',
    expected: [],
  },
]);

test("circleFindings() names exactly the files of an import cycle, even if one of its imports is type-only", () => {
  const sources = [
    parseSource(`${server}/storage/wal/a.ts`, 'import { b } from "./b.ts";'),
    parseSource(`${server}/storage/wal/b.ts`, 'import type { C } from "./deeper/c.ts";'),
    parseSource(`${server}/storage/wal/deeper/c.ts`, 'export { b } from "../b.ts";'),
    parseSource(`${server}/storage/wal/d.ts`, 'import { a } from "./a.ts";\nimport { b } from "./b.ts";'),
  ];
  const circle = [`${server}/storage/wal/b.ts`, `${server}/storage/wal/deeper/c.ts`, `${server}/storage/wal/b.ts`].join(
    " > ",
  );
  assert.deepEqual(
    circleFindings(sources).map(({ message }) => message),
    [`files import each other in a circle: ${circle}`],
  );
});
