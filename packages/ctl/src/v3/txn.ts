/**
 * `etcdctl txn`: reads a transaction from standard input. The input has three parts, each ended by an empty line: the
 * comparisons, the success requests and the failure requests.
 */
import { services } from "@etcd-ts/client";
import { Compare, CompareResult, CompareTarget, RequestOp } from "@etcd-ts/proto";
import {
  type Command,
  FlagValues,
  findCommand,
  flagsOf,
  lastOf,
  nameOf,
  parseFlags,
  refuseArguments,
  switchFlag,
} from "../cli/index.ts";
import { ExitError, exitCodes } from "../ports/index.ts";
import { txnView } from "../print/index.ts";
import { bytesOf, clampInteger, parseInteger, readQuoted, trimSpace } from "../text/index.ts";
import { deleteFlags, deleteRequest } from "./del.ts";
import { getFlags, rangeRequest } from "./get.ts";
import { helpTitles } from "./help-titles.ts";
import { putFlags, putRequest } from "./put.ts";
import type { Session } from "./session.ts";
import { splitLine } from "./split-line.ts";

const invalid = (message: string): ExitError => new ExitError(exitCodes.invalidInput, message);

/** Defines the command `etcdctl txn`. */
export const txnCommand: Command<Session> = {
  use: "txn [options]",
  short: "Txn processes all the requests in one transaction",
  long: `Reads a transaction from standard input and applies it atomically.

It has three parts, each ended by an empty line:
  1. comparisons, one per line, of a key's value, version, create, mod or lease with =, !=, < or >
  2. requests (get, put, del) to run if all comparisons succeed
  3. requests to run if any comparison fails

For example:

  value("lamp") = "off"

  put lamp on

  get lamp
  `,
  group: helpTitles.keys,
  flags: [switchFlag("interactive", "Input transaction in interactive mode", { short: "i" })],
  async run(session) {
    refuseArguments(session, "txn command does not accept argument");

    await session.client();
    const part = <Item>(title: string, parse: (line: string) => Item | Promise<Item>): Promise<Item[]> => {
      if (session.flags.isOn("interactive")) session.shell.out(`${title}\n`);
      return readPart(session, parse);
    };

    const compare = await part("compares:", parseCompare);
    const success = await part("success requests (get, put, del):", (line) => parseRequest(session, line));
    const failure = await part("failure requests (get, put, del):", (line) => parseRequest(session, line));
    const request = { compare, success, failure };
    session.show(txnView(await session.call(services.KV.Txn, request, { timeoutMs: undefined })));
  },
};

/**
 * Reads and parses lines up to the next empty line. Throws if the input ends first, because a truncated transaction
 * would have a different effect.
 */
async function readPart<Item>({ shell }: Session, parse: (line: string) => Item | Promise<Item>): Promise<Item[]> {
  const items: Item[] = [];
  for (;;) {
    const line = await shell.readLine();
    if (line === undefined || !line.isWhole) throw invalid("EOF");
    const text = trimSpace(line.text);
    if (text === "") return items;
    items.push(await parse(text));
  }
}

/**
 * An empty stand-in for standard input, so that a `put` without a value does not read the rest of the transaction as
 * its value.
 */
const noInput = { readInput: () => Promise.resolve(new Uint8Array()) };

const requestCommands: Command<Session> = {
  use: "txn",
  short: "",
  commands: [
    { use: "put", short: "", flags: putFlags },
    { use: "get", short: "", flags: getFlags },
    { use: "del", short: "", flags: deleteFlags },
  ],
};

/** Parses one request of a transaction: a `put`, `get` or `del` command with its arguments and flags. */
async function parseRequest({ shell }: Session, line: string): Promise<RequestOp> {
  const words = splitLine(line);
  if (words.length < 2) throw invalid(`invalid txn compare request: ${line}`);

  const { path, words: left } = findCommand(requestCommands, words);
  const flags = new FlagValues(flagsOf(path));
  const parsed = parseFlags(left, flags);
  if (path.length === 1 || !parsed.ok) throw invalid(`invalid txn request: ${line}`);

  switch (nameOf(lastOf(path))) {
    case "put":
      return RequestOp.create({
        requestPut: services.KV.Put.request.create(await putRequest(flags, parsed.args, noInput)),
      });
    case "get":
      return RequestOp.create({ requestRange: services.KV.Range.request.create(rangeRequest(flags, parsed.args)) });
    default: {
      const request = await deleteRequest(flags, parsed.args, shell);
      return RequestOp.create({ requestDeleteRange: services.KV.DeleteRange.request.create(request) });
    }
  }
}

const results: Readonly<Record<string, CompareResult>> = {
  "=": CompareResult.EQUAL,
  "!=": CompareResult.NOT_EQUAL,
  ">": CompareResult.GREATER,
  "<": CompareResult.LESS,
};
const shortTargets: Readonly<Record<string, string>> = { ver: "version", c: "create", m: "mod", val: "value" };

/** Parses a comparison such as `mod("key") > "0"`. */
export function parseCompare(line: string): Compare {
  const malformed = (why = ""): ExitError => invalid(`malformed comparison: ${line}${why}`);
  const open = line.indexOf("(");
  const key = open < 0 ? undefined : readQuoted(trimSpace(line.slice(open + 1)));
  const operator = /^\p{White_Space}*\)\p{White_Space}*(!=|[=<>])\p{White_Space}*/u.exec(key?.rest ?? "");
  if (key === undefined || operator === null) throw malformed();

  const value = readQuoted(key.rest.slice(operator[0].length));
  if (value === undefined) throw malformed();

  const target = trimSpace(line.slice(0, open));
  const common = { key: bytesOf(key.text), result: results[operator[1]!]! };

  const number = (base: 10 | 16): bigint => {
    const read = parseInteger(value.text, { base, signed: true });
    if (!read.ok) throw invalid(`invalid txn compare request: ${line}`);
    return read.value;
  };

  switch (shortTargets[target] ?? target) {
    case "version":
      return Compare.create({ ...common, target: CompareTarget.VERSION, version: clampInteger(number(10)) });
    case "create":
      return Compare.create({ ...common, target: CompareTarget.CREATE, createRevision: clampInteger(number(10)) });
    case "mod":
      return Compare.create({ ...common, target: CompareTarget.MOD, modRevision: clampInteger(number(10)) });
    case "value":
      return Compare.create({ ...common, target: CompareTarget.VALUE, value: bytesOf(value.text) });
    case "lease":
      return Compare.create({ ...common, target: CompareTarget.LEASE, lease: number(16) });
    default:
      throw malformed(` (unknown target ${target})`);
  }
}
