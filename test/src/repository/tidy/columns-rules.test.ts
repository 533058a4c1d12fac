import { codeColumnsRule } from "./columns-rules.ts";
import { testSamples } from "./rule-samples.ts";

const path = "packages/raft/src/log.ts";
const long = "word ".repeat(24).trim();
const solid = "x".repeat(130);

testSamples("codeColumnsRule() refuses", codeColumnsRule, [
  { name: "a long string", path, text: `a();\na("${long}");`, expected: ["2 125 columns"] },
  { name: "a long template", path, text: `a(\`\${b} ${long}\`);`, expected: ["1 130 columns"] },
  { name: "long code without a literal", path, text: `${solid}();`, expected: ["1 133 columns"] },
  { name: "a long string next to a short pattern", path, text: `a(/b/, "c", "${long}");`, expected: ["1 135 columns"] },
  { name: "a long string after a comment", path, text: `a(/* b */ "${long}");`, expected: ["1 133 columns"] },
  { name: "a long string after a test title", path, text: `test("a", "${long}");`, expected: ["1 133 columns"] },
]);

testSamples("codeColumnsRule() accepts", codeColumnsRule, [
  { name: "a line of 120 columns", path, text: `a("${long.slice(0, 114)}");`, expected: [] },
  { name: "a regular expression", path, text: `a(/${long}/);`, expected: [] },
  { name: "a string without spaces", path, text: `a("${solid}");`, expected: [] },
  { name: "a multi-line template", path, text: `a(\`${long}\n${long} ${long}\`);`, expected: [] },
  { name: "a test title", path, text: `test("${long}", () => {});`, expected: [] },
  { name: "a comment, which has its own rule", path, text: `// ${solid}\na();`, expected: [] },
  { name: "a generated file", path: "packages/proto/src/generated/a.ts", text: `a("${long}");`, expected: [] },
]);
