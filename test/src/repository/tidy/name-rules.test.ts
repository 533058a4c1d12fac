import { constantNameRule, fileNameRule } from "./name-rules.ts";
import { testSamples } from "./rule-samples.ts";

testSamples("fileNameRule() refuses", fileNameRule, [
  { name: "camelCase files", path: "packages/raft/src/readOnly.ts", text: "", expected: ["1 file name readOnly.ts"] },
  {
    name: "snake_case folders",
    path: "packages/raft/src/read_only/a.ts",
    text: "",
    expected: ["1 folder name read_only"],
  },
  { name: "a file named utils", path: "packages/raft/src/utils.ts", text: "", expected: ['1 "utils" says nothing'] },
  {
    name: "a test file named helpers",
    path: "packages/raft/src/helpers.test.ts",
    text: "",
    expected: ['1 "helpers" says nothing'],
  },
  { name: "a common/ folder", path: "packages/raft/src/common/a.ts", text: "", expected: ['1 "common" says nothing'] },
]);

testSamples("fileNameRule() accepts", fileNameRule, [
  { name: "kebab-case", path: "packages/raft/src/read-only.test.ts", text: "", expected: [] },
  { name: "scripts", path: "scripts/setup.mjs", text: "", expected: [] },
]);

const path = "packages/raft/src/role.ts";

testSamples("constantNameRule() refuses", constantNameRule, [
  { name: "UPPER_CASE", path, text: "a();\nexport const PAGE_BYTES = 4096;", expected: ["2 constant PAGE_BYTES"] },
  { name: "a PascalCase object constant", path, text: "const Role = { leader: 1 };", expected: ["1 constant Role"] },
]);

testSamples("constantNameRule() accepts", constantNameRule, [
  { name: "camelCase", path, text: "export const pageBytes = 4096;", expected: [] },
  {
    name: "a PascalCase constant that shares its name with a type",
    path,
    text: "export const Role = { leader: 1 } as const;\nexport type Role = (typeof Role)[keyof typeof Role];",
    expected: [],
  },
]);
