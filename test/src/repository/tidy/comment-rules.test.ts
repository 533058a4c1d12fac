import { columnsRule, contractRule, deadCodeRule, openingRule, reminderRule } from "./comment-rules.ts";
import { testSamples } from "./rule-samples.ts";

const path = "packages/raft/src/log.ts";
const word = "TO" + "DO";

const long = "word ".repeat(24).trim();

testSamples("columnsRule() refuses", columnsRule, [
  { name: "a long line comment", path, text: `a();\n// ${long}`, expected: ["2 122 columns"] },
  { name: "a long line in a doc comment", path, text: `/**\n * ${long}\n */\na();`, expected: ["2 122 columns"] },
]);

testSamples("columnsRule() accepts", columnsRule, [
  { name: "a long string", path, text: `a("// ${long}");`, expected: [] },
  { name: "a long word", path, text: `// ${"x".repeat(130)}\na();`, expected: [] },
  { name: "a lint directive", path, text: `// biome-ignore lint: ${long}\na();`, expected: [] },
]);

testSamples("reminderRule() refuses", reminderRule, [
  { name: "a reminder in a line comment", path, text: `a();\n// ${word}: later`, expected: [`2 ${word}`] },
  {
    name: "a reminder in a block comment inside a function",
    path,
    text: `f(() => {\n /* b\n ${word}(#1) */\n});`,
    expected: [`3 ${word}`],
  },
  { name: "a reminder after code", path, text: `a(); // ${"FIX" + "ME"} x`, expected: [`1 ${"FIX" + "ME"}`] },
  {
    name: "a reminder in a doc comment",
    path,
    text: `/** ${word} describe. */\nexport const a = 1;`,
    expected: [`1 ${word}`],
  },
]);

testSamples("reminderRule() accepts", reminderRule, [
  { name: "a reminder word in a string", path, text: `const a = "// ${word}";\nconst b = \`${word}\`;`, expected: [] },
]);

testSamples("deadCodeRule() refuses", deadCodeRule, [
  { name: "a commented-out const", path, text: "// const a = compute(1);\nb();", expected: ["1 commented-out code"] },
  { name: "a commented-out call", path, text: "b();\n// flush(now);", expected: ["2 commented-out code"] },
  { name: "an if block", path, text: "/*\nif (ready) {\n  go();\n}\n*/\nb();", expected: ["1 commented-out code"] },
  {
    name: "a commented-out return without a semicolon",
    path,
    text: "// return left + f(right)\nb();",
    expected: ["1 commented-out"],
  },
]);

testSamples("deadCodeRule() accepts", deadCodeRule, [
  {
    name: "prose, even with code words and a semicolon",
    path,
    text:
      "// return the leader's term, which may be zero;\n// if nobody won (yet), wait\n" +
      "// for the next tick: see `a = b;`\nb();",
    expected: [],
  },
  {
    name: "an example in a doc comment",
    path,
    text: "/**\n * ```ts\n * const a = f();\n * ```\n */\nexport const b = 1;",
    expected: [],
  },
]);

testSamples("openingRule() refuses", openingRule, [
  {
    name: "a file that starts with code",
    path,
    text: 'import { a } from "./a.ts";\nexport const b = a;',
    expected: ["1 "],
  },
]);

testSamples("openingRule() accepts", openingRule, [
  { name: "a leading block comment", path, text: "/**\n * What it is.\n */\nexport const b = 1;", expected: [] },
  {
    name: "line comments after a shebang",
    path: "scripts/a.mjs",
    text: "#!/usr/bin/env node\n// What.\na();",
    expected: [],
  },
  { name: "a file of re-exports", path, text: 'export { a } from "./a.ts";', expected: [] },
  { name: "a test without a comment", path: "packages/raft/src/log.test.ts", text: "a();", expected: [] },
]);

testSamples("contractRule() refuses", contractRule, [
  {
    name: "a doc comment of three words",
    path,
    text: "/** The other members. */\nexport const a = 1;",
    expected: ["1 a doc comment is too"],
  },
  {
    name: "a long doc comment that begins with What",
    path,
    text: "a();\n/**\n * What the store works with when it is opened.\n */\nexport const a = 1;",
    expected: ["2 a doc comment begins with a riddle"],
  },
]);

testSamples("contractRule() accepts", contractRule, [
  { name: "five words", path, text: "/** Members except this one, sorted. */\nexport const a = 1;", expected: [] },
  { name: "a short comment with a tag", path, text: "/** @deprecated Use b. */\nexport const a = 1;", expected: [] },
  { name: "short comments that are not doc comments", path, text: "/* one. */\n// two.\na();", expected: [] },
  { name: "short comments in tests", path: "packages/raft/src/log.test.ts", text: "/** One. */\na();", expected: [] },
]);
