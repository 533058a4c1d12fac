import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, nameOf, runProgram, warnOfSurplus } from "../cli/index.ts";
import { etcdctlCommand } from "../v3/index.ts";
import { rootCommand as etcdutlCommand } from "./etcdutl.ts";

const roots: Command<never>[] = [etcdctlCommand, etcdutlCommand];

/** Yields every command of a tree, with the words that select it. */
function* walk(command: Command<never>, before: string[] = []): Generator<[string[], Command<never>]> {
  const words = [...before, nameOf(command)];
  yield [words, command];
  for (const child of command.commands ?? []) yield* walk(child, words);
}

/** Returns the error output of a command line that must fail before its command runs. */
async function refusalOf([tool, ...words]: string[]): Promise<string> {
  const lines: string[] = [];
  const root = roots.find(({ use }) => use === tool)!;
  const output = { out() {}, err: (text: string) => void lines.push(text) };
  const contextOf = () => assert.fail(`${words.join(" ")} ran`);
  assert.notEqual(await runProgram<never>({ root, output, contextOf }, words), 0, words.join(" "));
  return lines.join("");
}

const commands = roots.flatMap((root) => [...walk(root)]);

test("every command refuses an unknown flag, and every group an unknown subcommand", async () => {
  for (const [words, command] of commands) {
    assert.match(await refusalOf([...words, "--nonsense"]), /unknown flag/);
    if (command.commands !== undefined) assert.match(await refusalOf([...words, "nonsense"]), /unknown command/);
  }
});

test("a command or flag of the other tool fails, and names that tool", async () => {
  const lines = commands.map(([words]) => words.join(" "));
  for (const [words, { isHidden }] of commands) {
    const mistaken = words.with(0, words[0] === "etcdctl" ? "etcdutl" : "etcdctl");
    const hasParent = lines.includes(mistaken.slice(0, -1).join(" "));
    if (isHidden || !hasParent || lines.includes(mistaken.join(" "))) continue;

    assert.ok((await refusalOf(mistaken)).includes(`\t${words.join(" ")}\n`), mistaken.join(" "));
  }

  assert.match(await refusalOf(["etcdctl", "defrag", "--data-dir=d"]), /^\tetcdutl defrag --data-dir$/m);
});

for (const [line, surplus] of [
  ["etcdctl put", 2],
  ["etcdctl endpoint health", 4],
  ["etcdctl role grant-permission", 0],
  ["etcdctl role revoke-permission", 1],
  ["etcdctl diff", 2],
  ["etcdctl rollback", 3],
  ["etcdctl lock", 0],
  ["etcdctl help", 0],
  ["etcdutl init", 0],
  ["etcdutl cert issue", 2],
  ["etcdutl rejoin", 4],
] as const) {
  test(`the usage line of ${line} leaves ${surplus} of four arguments over`, () => {
    const [, { use }] = commands.find(([words]) => words.join(" ") === line)!;
    const warnings: unknown[] = [];
    warnOfSurplus(use, ["a", "b", "c", "d"], { err: (text) => void warnings.push(text) });

    const expected = `Warning: ignored ${surplus} extra argument(s); usage: ${use}\n`;
    assert.deepEqual(warnings, surplus === 0 ? [] : [expected]);
  });
}

test("no command drops the first of two timelines, restore points or prefixes", async () => {
  let count = 0;
  for (const [words, { flags = [] }] of commands) {
    // Go's `make-mirror` and `check` take the last prefix.
    if (words[1] === "make-mirror" || words[1] === "check") continue;

    for (const { name, kind } of flags) {
      if (!/^(timeline|to-.*|prefix)$/.test(name) || kind === "bool" || kind === "stringSlice") continue;
      assert.match(await refusalOf([...words, `--${name}=1`, `--${name}=2`]), /is given twice/);
      count++;
    }
  }
  assert.ok(count > 10);
});

test("a mistyped flag gets a suggestion", async () => {
  assert.match(await refusalOf(["etcdctl", "get", "--prefx"]), /^Did you mean --prefix\?$/m);
  assert.match(await refusalOf(["etcdutl", "defrag", "--data_dir=d"]), /^Did you mean --data-dir\?$/m);
});

test("a global flag that a command ignores causes a warning before the command runs", async () => {
  const warnings: string[] = [];
  const output = { out() {}, err: (text: string) => void warnings.push(text) };
  const program = { root: etcdctlCommand, output, contextOf: () => assert.fail("ran") };
  for (const line of ["get --max-recv-bytes=8MiB", "quota list --hex", "ls --hex", "get --hex"])
    await assert.rejects(runProgram(program, line.split(" ")), /ran/);

  assert.deepEqual(warnings, [
    "Warning: --max-recv-bytes has no effect on etcdctl get\n",
    "Warning: --hex has no effect on etcdctl quota list\n",
  ]);
});
