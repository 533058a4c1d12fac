/** Runs the tests that exchange and remove stores once more, under the rules of Windows for open files. */
import assert from "node:assert/strict";
import { afterEach } from "node:test";
import { enforceWindowsRules } from "../testing/windows-rules.ts";

const refusals = enforceWindowsRules();
afterEach(() => assert.deepEqual(refusals.splice(0), []));

await import("./lmdb-backend.test.ts");
await import("./store-directory.test.ts");
await import("./large-store.test.ts");
