import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, nameOf, runProgram, warnOfSurplus } from "../cli/index.ts";
import { runInProcess } from "../testing/index.ts";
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

test("a replaced command fails, also with its old flags, and prints its replacement", async () => {
  assert.match(await refusalOf(["etcdutl", "rejoin", "--keep-data"]), /etcdutl recover --data-dir DIR --keep cl/);
  assert.match(await refusalOf(["etcdutl", "recover-quorum", "--once", "1"]), /--keep this --once TOKEN .*--cancel/s);
  assert.doesNotMatch(await refusalOf(["etcdutl", "constructor"]), /replaced/);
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
] as const) {
  test(`the usage line of ${line} leaves ${surplus} of four arguments over`, () => {
    const [, { use }] = commands.find(([words]) => words.join(" ") === line)!;
    const warnings: unknown[] = [];
    warnOfSurplus(use, ["a", "b", "c", "d"], { err: (text) => void warnings.push(text) });

    const expected = `Warning: ignored ${surplus} extra argument(s); usage: ${use}\n`;
    assert.deepEqual(warnings, surplus === 0 ? [] : [expected]);
  });
}

const restoreFlags =
  "data-dir wal-dir name initial-cluster initial-cluster-token initial-advertise-peer-urls bump-revision";

/** The flags that come from Go's tools, by command. As there, their last value counts, and so does a global flag's. */
const goFlags: Readonly<Record<string, string>> = {
  "etcdctl get": "consistency order sort-by limit rev min-create-rev max-create-rev min-mod-rev max-mod-rev",
  "etcdctl put": "lease",
  "etcdctl endpoint hashkv": "rev",
  "etcdctl watch": "rev",
  "etcdctl member add": "peer-urls",
  "etcdctl member update": "peer-urls",
  "etcdctl member list": "consistency",
  "etcdctl snapshot restore": restoreFlags,
  "etcdctl make-mirror": "prefix rev max-txn-ops dest-prefix dest-cert dest-key dest-cacert dest-user dest-password",
  "etcdctl lock": "ttl",
  "etcdctl user add": "new-user-password",
  "etcdctl check perf": "load prefix",
  "etcdctl check datascale": "load prefix",
  "etcdutl defrag": "data-dir",
  "etcdutl snapshot restore": `${restoreFlags} initial-memory-map-size`,
  "etcdutl hashkv": "rev",
  "etcdutl migrate": "data-dir target-version",
  "etcdutl backup": "data-dir wal-dir backup-dir backup-wal-dir",
};

test("every flag that Go's tools lack refuses a second value, unless it is a list or a switch", async () => {
  let count = 0;
  for (const [words, { flags = [], commonFlags = [] }] of commands.filter(([path]) => path.length > 1)) {
    const fromGo = goFlags[words.join(" ")]?.split(" ") ?? [];

    for (const { name, kind } of [...flags, ...commonFlags]) {
      if (fromGo.includes(name) || kind === "bool" || kind === "stringSlice") continue;

      const unit = kind === "duration" ? "s" : "";
      assert.match(await refusalOf([...words, `--${name}=1${unit}`, `--${name}=2${unit}`]), /is given twice/);
      count++;
    }
  }
  assert.ok(count > 10);
});

test("the refusal of a second database URL shows no password", async () => {
  const flags = ["a", "b"].map((host) => `--journal-url=postgres://app:hunter2@${host}/db`);
  const refusal = await refusalOf(["etcdutl", "snapshot", "restore", ...flags]);

  assert.match(refusal, /--journal-url is given twice/);
  assert.doesNotMatch(refusal, /hunter2/);
});

/** Runs a command line of the v2 `etcdctl`, and returns its exit code and output. */
async function runV2(...args: string[]) {
  const { code, stdout } = await runInProcess({ args, env: { ETCDCTL_API: "2" } });
  return { code, text: Buffer.from(stdout).toString() };
}

test("every v2 command in the help refuses an unknown flag, and every group an unknown subcommand", async () => {
  const paths: string[][] = [[]];
  for (const words of paths) {
    const refusal = await runV2(...words, "--nonsense");
    assert.equal(refusal.code, 1, words.join(" "));
    assert.match(refusal.text, /flag provided but not defined/);

    const [, listing] = /COMMANDS:\n((?:.+\n)+)/.exec(refusal.text) ?? [];
    if (listing === undefined) continue;

    assert.equal((await runV2(...words, "nonsense")).code, 3, words.join(" "));
    for (const [, name] of listing.matchAll(/^ +(\S+)/gm)) paths.push([...words, name!]);
  }
  assert.ok(paths.some((words) => words.join(" ") === "role grant"));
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
