import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, nameOf, runProgram } from "../cli/index.ts";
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

test("a snapshot command of the other tool fails, and names that tool", async () => {
  const lines = commands.map(([words]) => words.join(" "));
  for (const line of lines.filter((one) => one.includes(" snapshot "))) {
    const mistaken = line.replace(/^etcd./, (tool) => (tool === "etcdc" ? "etcdu" : "etcdc"));
    if (!lines.includes(mistaken)) assert.ok((await refusalOf(mistaken.split(" "))).includes(`\t${line}\n`), mistaken);
  }
});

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
