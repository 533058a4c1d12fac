/** The v2 commands for keys: `get`, `ls`, `set`, `mk`, `mkdir`, `update`, `rm`, `watch` and related ones. */

import { cleanUrlPath } from "@etcd-ts/proto";
import { numberFlag, refuseSplitValue, switchFlag, textFlag } from "../cli/index.ts";
import { ExitError } from "../ports/index.ts";
import { textOf } from "../text/index.ts";
import { parseJson, percentEncode, type V2Client, type V2Request } from "./v2-client.ts";
import type { V2Command } from "./v2-command.ts";
import { V2KeysError, type V2Refusal, type V2Session, v2ExitCodes } from "./v2-session.ts";

/** A key or a directory as the member reports it. */
export interface V2Node {
  readonly key?: string;
  readonly dir?: boolean;
  readonly value?: string;
  readonly nodes?: readonly V2Node[];
  readonly createdIndex?: number;
  readonly modifiedIndex?: number;
  readonly expiration?: string;
  readonly ttl?: number;
}

/** The result of an operation on a key. */
export interface V2Response {
  readonly action: string;
  readonly node: V2Node;
  readonly prevNode?: V2Node;
  /** The cluster's v2 index at the time of the response, from the `X-Etcd-Index` header. */
  readonly index: number;
}

/**
 * Returns the percent-encoded URL path of a key below `/v2`. Resolves `.`, `..` and repeated slashes, as Go's etcdctl
 * does.
 */
export function keyPath(key: string): string {
  const names = cleanUrlPath(`/${key}`).split("/");
  return `/keys${names.map(percentEncode).join("/")}`;
}

/** Sends a keys request; throws a V2KeysError when the member refuses. */
async function sendKeysRequest(client: V2Client, request: V2Request): Promise<V2Response> {
  const { status, headers, text } = await client.ask(request);
  const parsed = parseJson(text);
  if (status !== 200 && status !== 201) throw new V2KeysError(parsed as V2Refusal);
  return { ...(parsed as V2Response), index: Number(headers["x-etcd-index"] ?? 0) };
}

/** Prints a response about one key in the form that `--output` names. */
function printResponse({ shell, format }: V2Session, { action, node, prevNode, index }: V2Response): void {
  const isDeleted = action === "delete";
  if (format === "simple") {
    return shell.out(isDeleted ? `PrevNode.Value: ${prevNode?.value ?? ""}\n` : `${node.value ?? ""}\n`);
  }

  if (format === "json") {
    const previous = prevNode === undefined ? null : nodeForm(prevNode);
    return shell.out(`${JSON.stringify({ action, node: nodeForm(node), prevNode: previous })}\n`);
  }

  if (format !== "extended") return shell.err(`Unsupported output format: ${format}\n`);
  const { key, createdIndex = 0, modifiedIndex = 0, ttl = 0, value = "" } = node;
  shell.out(`Key: ${key}\nCreated-Index: ${createdIndex}\nModified-Index: ${modifiedIndex}\n`);
  if (prevNode !== undefined) shell.out(`PrevNode.Value: ${prevNode.value ?? ""}\n`);
  shell.out(`TTL: ${ttl}\nIndex: ${index}\n${isDeleted ? "" : `\n${value}\n`}`);
}

/** Returns a node with the JSON fields that Go's etcdctl prints, in the same order as it prints them. */
function nodeForm(node: V2Node): object {
  const { key = "", dir, value = "", nodes, createdIndex = 0, modifiedIndex = 0, expiration, ttl } = node;
  return {
    key,
    ...(dir && { dir }),
    value,
    nodes: nodes === undefined ? null : nodes.map(nodeForm),
    createdIndex,
    modifiedIndex,
    ...(expiration !== undefined && { expiration }),
    ...(ttl && { ttl }),
  };
}

/** Sends a request for keys, and exits with an error if it fails. */
async function requestKeys(session: V2Session, client: V2Client, request: V2Request): Promise<V2Response> {
  return sendKeysRequest(client, request).catch((error: Error) => session.fail(v2ExitCodes.serverError, error));
}

function firstArgument(session: V2Session): string {
  return session.args[0] ?? session.fail(v2ExitCodes.badArgs, new Error("key required"));
}

async function readValue(session: V2Session): Promise<string> {
  refuseSplitValue(session.args);
  const value = session.args[1] ?? textOf(await session.shell.readInput());
  if (value === "" && session.args[1] === undefined) session.fail(v2ExitCodes.badArgs, new Error("value required"));
  return value;
}

const sortFlag = switchFlag("sort", "returns result in sorted order");
const quorumFlag = switchFlag("quorum", "require quorum for get request", { short: "q" });
const ttlFlag = numberFlag("ttl", "key time-to-live in seconds", { unit: "s" });

function readingOf({ flags }: V2Session, isRecursive: boolean): Record<string, string> {
  return {
    quorum: String(flags.isOn("quorum")),
    recursive: String(isRecursive),
    sorted: String(flags.isOn("sort")),
  };
}

const getCommand: V2Command = {
  name: "get",
  usage: "retrieve the value of a key",
  args: "<key>",
  flags: [sortFlag, quorumFlag],
  async run(session) {
    const client = await session.client();
    const path = keyPath(firstArgument(session));
    const response = await requestKeys(session, client, { path, query: readingOf(session, false) });
    if (response.node.dir === true) session.refuse(`${response.node.key}: is a directory`);
    printResponse(session, response);
  },
};

const listCommand: V2Command = {
  name: "ls",
  usage: "retrieve a directory",
  args: "[key]",
  flags: [
    sortFlag,
    switchFlag("recursive", "returns all key names recursively for the given path", { short: "r" }),
    switchFlag("p", "append slash (/) to directories"),
    quorumFlag,
  ],
  async run(session) {
    const client = await session.client();
    const query = readingOf(session, session.flags.isOn("recursive"));
    const response = await requestKeys(session, client, { path: keyPath(session.args[0] ?? "/"), query });
    if (session.format !== "simple") return printResponse(session, response);

    const marksFolders = session.flags.isOn("p");
    const print = ({ key, dir, nodes = [] }: V2Node): void => {
      session.shell.out(`${key}${dir === true && marksFolders ? "/" : ""}\n`);
      nodes.forEach(print);
    };

    const { node } = response;
    if (node.dir === true) node.nodes?.forEach(print);
    else session.shell.out(`${node.key}\n`);
  },
};

/** The definition of one command that writes a value. */
interface Writing {
  readonly name: string;
  readonly usage: string;
  readonly about?: string;
  readonly flags: NonNullable<V2Command["flags"]>;
  readonly query?: (session: V2Session) => Record<string, string>;
}

function writeCommand({ query, ...shape }: Writing): V2Command {
  return {
    ...shape,
    args: "<key> <value>",
    async run(session) {
      const client = await session.client();
      const { flags } = session;
      const path = keyPath(firstArgument(session));
      const value = await readValue(session);
      const ttl = flags.integer("ttl");
      const form = { value, ...(ttl > 0n && { ttl: String(ttl) }) };
      const isInOrder = shape.name === "mk" && flags.isOn("in-order");
      const request: V2Request = isInOrder
        ? { path, method: "POST", form }
        : { path, method: "PUT", form, query: query?.(session) ?? {}, isOnce: shape.name === "mk" };
      printResponse(session, await requestKeys(session, client, request));
    },
  };
}

function folderCommand(name: string, usage: string, prevExist: boolean | undefined): V2Command {
  return {
    name,
    usage,
    args: name === "updatedir" ? "<key> <value>" : "<key>",
    flags: [ttlFlag],
    async run(session) {
      const client = await session.client();
      const path = keyPath(firstArgument(session));
      const ttl = session.flags.integer("ttl");
      const query = { dir: "true", ...(prevExist !== undefined && { prevExist: String(prevExist) }) };
      const form = ttl > 0n ? { ttl: String(ttl) } : {};
      const response = await requestKeys(session, client, {
        path,
        method: "PUT",
        query,
        form,
        isOnce: prevExist === false,
      });
      if (session.format !== "simple") printResponse(session, response);
    },
  };
}

function removeCommand(shape: Pick<V2Command, "name" | "usage" | "flags">): V2Command {
  return {
    ...shape,
    args: "<key>",
    async run(session) {
      const client = await session.client();
      const { flags } = session;
      const hasFlags = shape.flags !== undefined;
      const path = keyPath(firstArgument(session));
      const [value, index] = hasFlags ? [flags.text("with-value"), flags.integer("with-index")] : ["", 0n];
      const query = {
        ...(value !== "" && { prevValue: value }),
        ...(index !== 0n && { prevIndex: String(index) }),
        ...((!hasFlags || flags.isOn("dir")) && { dir: "true" }),
        ...(hasFlags && flags.isOn("recursive") && { recursive: "true" }),
      };
      const response = await requestKeys(session, client, { path, method: "DELETE", query, isOnce: true });
      if (response.node.dir !== true || session.format !== "simple") printResponse(session, response);
    },
  };
}

/** The v2 commands that read and write keys. */
export const v2KeyCommands: readonly V2Command[] = [
  writeCommand({
    name: "mk",
    usage: "make a new key with a given value",
    flags: [switchFlag("in-order", "create in-order key under directory <key>"), ttlFlag],
    query: () => ({ prevExist: "false" }),
  }),
  folderCommand("mkdir", "make a new directory", false),
  removeCommand({
    name: "rm",
    usage: "remove a key or a directory",
    flags: [
      switchFlag("dir", "removes the key if it is an empty directory or a key-value pair"),
      switchFlag("recursive", "removes the key and all child keys(if it is a directory)", { short: "r" }),
      textFlag("with-value", "previous value"),
      numberFlag("with-index", "previous index"),
    ],
  }),
  removeCommand({ name: "rmdir", usage: "removes the key if it is an empty directory or a key-value pair" }),
  getCommand,
  listCommand,
  writeCommand({
    name: "set",
    usage: "set the value of a key",
    about:
      "Sets the value of a key. A value that begins with '-' is parsed as a flag " +
      "unless you put '--' before the key:\n\n$ set -- <key> <value>",
    flags: [ttlFlag, textFlag("swap-with-value", "previous value"), numberFlag("swap-with-index", "previous index")],
    query({ flags }) {
      const value = flags.text("swap-with-value");
      const index = flags.integer("swap-with-index");
      return { ...(value !== "" && { prevValue: value }), ...(index !== 0n && { prevIndex: String(index) }) };
    },
  }),
  folderCommand("setdir", "create a new directory or update an existing directory TTL", undefined),
  writeCommand({
    name: "update",
    usage: "update an existing key with a given value",
    flags: [ttlFlag],
    query: () => ({ prevExist: "true" }),
  }),
  folderCommand("updatedir", "update an existing directory", true),
];

/** Watches a key or a directory by long polling. Each call of `next` waits for the next change. */
class V2Watcher {
  readonly #client: V2Client;
  readonly #request: { readonly path: string; readonly isRecursive: boolean };
  #index: number;

  constructor(client: V2Client, { key, isRecursive, after }: { key: string; isRecursive: boolean; after: number }) {
    this.#client = client;
    this.#request = { path: keyPath(key), isRecursive };
    this.#index = after > 0 ? after + 1 : 0;
  }

  async next(): Promise<V2Response> {
    const { path, isRecursive } = this.#request;
    for (;;) {
      const query = { recursive: String(isRecursive), wait: "true", waitIndex: String(this.#index) };
      const { status, headers, text } = await this.#client.ask({ path, query, isLongPoll: true });
      // A member that shuts down ends a long poll with an empty response.
      if (text === "" && status === 200) continue;

      const parsed = parseJson(text);
      if (status !== 200) throw new V2KeysError(parsed as V2Refusal);

      const response = { ...(parsed as V2Response), index: Number(headers["x-etcd-index"] ?? 0) };
      this.#index = (response.node.modifiedIndex ?? 0) + 1;
      return response;
    }
  }
}

const afterFlag = numberFlag("after-index", "watch after the given index");

async function watcherOf(session: V2Session, key: string): Promise<V2Watcher> {
  session.shell.onInterrupt(() => session.shell.end(0));
  const after = session.flags.number("after-index");
  return new V2Watcher(await session.client(), { key, isRecursive: session.flags.isOn("recursive"), after });
}

/** The v2 commands that watch for changes. */
export const v2WatchCommands: readonly V2Command[] = [
  {
    name: "watch",
    usage: "watch a key for changes",
    args: "<key>",
    flags: [
      switchFlag("forever", "forever watch a key until CTRL+C", { short: "f" }),
      afterFlag,
      switchFlag("recursive", "returns all values for key and child keys", { short: "r" }),
    ],
    async run(session) {
      const { flags, shell } = session;
      const watcher = await watcherOf(session, firstArgument(session));
      for (;;) {
        const response = await watcher.next().catch((error: Error) => session.fail(v2ExitCodes.serverError, error));
        if (response.node.dir === true) continue;
        if (flags.isOn("recursive")) shell.out(`[${response.action}] ${response.node.key}\n`);
        printResponse(session, response);
        if (!flags.isOn("forever")) return;
      }
    },
  },
  {
    name: "exec-watch",
    usage: "watch a key for changes and exec an executable",
    args: "<key> <command> [args...]",
    flags: [afterFlag, switchFlag("recursive", "watch all values for key and child keys", { short: "r" })],
    async run(session) {
      const [key, ...program] = session.args;
      if (key === undefined || program.length === 0) {
        return session.fail(v2ExitCodes.badArgs, new Error("key and command to exec required"));
      }

      const watcher = await watcherOf(session, key);
      for (;;) {
        const { action, node } = await watcher
          .next()
          .catch((error: Error) => session.fail(v2ExitCodes.serverError, error));

        if (node.dir === true) {
          session.shell.err(`Ignored dir ${node.key} change\n`);
          continue;
        }

        const { reason, code } = await session.shell.run(program, {
          ETCD_WATCH_ACTION: action,
          ETCD_WATCH_MODIFIED_INDEX: String(node.modifiedIndex ?? 0),
          ETCD_WATCH_KEY: node.key ?? "",
          ETCD_WATCH_VALUE: node.value ?? "",
        });
        if (code !== undefined || reason === undefined) continue;

        session.shell.err(reason);
        throw new ExitError(1);
      }
    },
  },
];
