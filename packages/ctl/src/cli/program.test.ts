import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, type Invocation, type Program, runProgram } from "./index.ts";
import { showHelp } from "./program.ts";

type Call = Invocation<Call> & { readonly seen: unknown[] };

const root: Command<Call> = {
  use: "tool",
  short: "A tool.",
  groups: ["Things"],
  commonFlags: [
    { name: "server", short: "s", kind: "stringSlice", preset: "here", usage: "servers", hidden: true },
    { name: "loud", kind: "bool", preset: "false", usage: "say more", hidden: true },
  ],
  commands: [
    {
      use: "get <key> [end]",
      short: "Gets it",
      group: "Things",
      flags: [
        { name: "limit", kind: "int", preset: "0", usage: "most of them" },
        { name: "order", short: "o", kind: "string", preset: "up", usage: "order", choices: ["up", "down"] },
        { name: "all", short: "a", kind: "bool", preset: "false", usage: "all of them" },
        { name: "quick", short: "q", kind: "bool", preset: "false", usage: "quickly" },
        { name: "wait", kind: "duration", preset: "5s", usage: "how long" },
      ],
      run: ({ args, flags, dashAt, seen }) => {
        const { server, limit, order, all, quick, wait } = {
          server: flags.list("server"),
          limit: Number(flags.integer("limit")),
          order: flags.text("order"),
          all: flags.isOn("all"),
          quick: flags.isOn("quick"),
          wait: flags.durationMs("wait"),
        };
        seen.push({ args, dashAt, server, limit, order, all, quick, wait });
      },
    },
    {
      use: "member <subcommand>",
      short: "Members",
      group: "Things",
      commands: [{ use: "list", short: "Lists", run: () => {} }],
    },
    { use: "mend", short: "Mends", group: "Things", run: () => {} },
  ],
};

async function run(...words: string[]): Promise<{ code: number; out: string; err: string; seen: unknown[] }> {
  const result = { code: 0, out: "", err: "", seen: [] as unknown[] };
  const program: Program<Call> = {
    root,
    output: {
      out: (text) => {
        result.out += text;
      },
      err: (text) => {
        result.err += text;
      },
    },
    contextOf: (invocation) => ({ ...invocation, seen: result.seen }),
  };
  if (words[0] === "help") showHelp(program, words.slice(1));
  else result.code = await runProgram(program, words);
  return result;
}

const presets = {
  args: ["k"],
  dashAt: undefined,
  server: ["here"],
  limit: 0,
  order: "up",
  all: false,
  quick: false,
  wait: 5000,
};

for (const { line, ...expected } of [
  { line: "get k" },
  { line: "--server a,b get k", server: ["a", "b"] },
  { line: "get -s a k -s b", server: ["a", "b"] },
  { line: "get k --limit 3", limit: 3 },
  { line: "get --limit=0x10 k", limit: 16 },
  { line: "get -aq k", all: true, quick: true },
  { line: "get -odown k", order: "down" },
  { line: "get -o=down k", order: "down" },
  { line: "get -aodown k", all: true, order: "down" },
  { line: "get --all=false k" },
  { line: "get --all false k", all: true, args: ["false", "k"] },
  { line: "get -- k --all", args: ["k", "--all"], dashAt: 0 },
  { line: "get k -", args: ["k", "-"] },
  { line: "g k" },
  { line: "--loud get k" },
]) {
  test(`the command line "tool ${line}" is parsed into the expected arguments and flags`, async () => {
    const { seen, err, code } = await run(...line.split(" "));
    assert.deepEqual({ seen, err, code }, { seen: [{ ...presets, ...expected }], err: "", code: 0 });
  });
}

for (const [line, complaint] of [
  ["get --nope", "unknown flag: --nope"],
  ["get -x", "unknown shorthand flag: 'x' in -x"],
  ["get -ax", "unknown shorthand flag: 'x' in -x"],
  ["get --limit", "flag needs an argument: --limit"],
  ["get -o", "flag needs an argument: 'o' in -o"],
  ["get --=x", "bad flag syntax: --=x"],
  ["get --limit x", 'invalid argument "x" for "--limit" flag: strconv.ParseInt: parsing "x": invalid syntax'],
  ["get --all=x", 'invalid argument "x" for "-a, --all" flag: strconv.ParseBool: parsing "x": invalid syntax'],
  ["get --wait 5", 'invalid argument "5" for "--wait" flag: time: missing unit in duration "5"'],
] as const) {
  test(`the command line "tool ${line}" prints an error and the usage, and exits with 1`, async () => {
    const { err, out, code } = await run(...line.split(" "));
    assert.equal(err.split("\n")[0], `Error: ${complaint}`);
    assert.match(err, /\nUsage:\n {2}tool get <key> \[end\] \[flags\]\n/);
    assert.deepEqual([out, code], ["", 1]);
  });
}

test("an unknown command is rejected with suggestions", async () => {
  const { err, code } = await run("gett");
  assert.equal(
    err,
    `Error: unknown command "gett" for "tool"\n\nDid you mean this?\n\tget\n\nRun 'tool --help' for usage.\n`,
  );
  assert.equal(code, 1);
});

test("an abbreviation that matches two commands is rejected as an unknown command", async () => {
  assert.match((await run("me")).err, /^Error: unknown command "me"/);
});

test("help shows the commands by group, and a command's flags with their defaults", async () => {
  assert.match((await run("help")).out, /\n\nThings\n {2}get {9}Gets it\n {2}member {6}Members\n/);
  const { out } = await run("get", "--help");
  const flags = `  -a, --all             all of them
  -h, --help            help for get
      --limit int       most of them
  -o, --order string    order (default "up")
  -q, --quick           quickly
      --wait duration   how long (default 5s)
`;
  assert.equal(out.split("Flags:\n")[1], flags);
});

test("a command that only has subcommands shows its help", async () => {
  const { out, code } = await run("member");
  assert.match(out, /^Members\n\nUsage:\n {2}tool member \[command\]\n\nAvailable Commands:\n {2}list {8}Lists\n/);
  assert.equal(code, 0);
});

for (const [words, offered] of [
  [["m"], "member\tMembers\nmend\tMends\n:4\n"],
  [["member", ""], "list\tLists\n:4\n"],
  [["get", "--order", "d"], "down\n:4\n"],
  [["get", "--order=d"], "--order=down\n:4\n"],
  [["get", "-o", ""], "up\ndown\n:4\n"],
  [["get", "--li"], "--limit\tmost of them\n:4\n"],
  [["get", ""], ":0\n"],
] as const) {
  test(`shell completion prints ${JSON.stringify(offered)} for ${words.join(" ")}`, async () => {
    assert.equal((await run("__complete", ...words)).out, offered);
  });
}
