/** `etcdctl watch`: prints events, or runs a program for each. With `-i`, it reads more watches from standard input. */
import type { EtcdError } from "@etcd-ts/client";
import { errorCodeOfText, grpcCodes, type WatchCreateRequest, type WatchResponse } from "@etcd-ts/proto";
import { type Command, type Flag, FlagValues, numberFlag, parseFlags, switchFlag } from "../cli/index.ts";
import { ExitError, exitCodes, usageError } from "../ports/index.ts";
import { eventName, watchView } from "../print/index.ts";
import { bytesOf, goQuote, prefixEnd } from "../text/index.ts";
import { decodeFlags, decoderOf } from "./decode.ts";
import { errorText } from "./error-text.ts";
import { fullClientOf } from "./full-client.ts";
import { helpTitles } from "./help-titles.ts";
import type { Session } from "./session.ts";
import { splitLine } from "./split-line.ts";
import { watchResponses } from "./watch-responses.ts";

const watchFlags: readonly Flag[] = [
  switchFlag("interactive", "Interactive mode", { short: "i" }),
  switchFlag("prefix", "Watch on a prefix if prefix is set"),
  numberFlag("rev", "Revision to start watching"),
  switchFlag("prev-kv", "get the previous key-value pair before the event happens"),
  switchFlag("progress-notify", "get periodic watch progress notification from server"),
];
const badNumber = "bad number of arguments";
const endWithPrefix = "`range_end` and `--prefix` are mutually exclusive";

/** Defines the command `etcdctl watch`. */
export const watchCommand: Command<Session> = {
  use: "watch [options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...]",
  short: "Watches events stream on keys or prefixes",
  group: helpTitles.keys,
  flags: [...watchFlags, ...decodeFlags],
  async run(session) {
    const { env } = session.shell;
    const key = env["ETCDCTL_WATCH_KEY"] ?? "";
    const end = env["ETCDCTL_WATCH_RANGE_END"] ?? "";
    if (key === "" && end !== "")
      throw usageError(`ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END=${goQuote(end)}`);
    await decoderOf(session);
    if (session.flags.isOn("interactive")) return readWatches(session);
    const { range, program } = splitArguments(session, session);
    const request = watchRequest(session.flags, range);
    await followWatch(session, { request, program });
    throw new ExitError(exitCodes.interrupted, "watch is canceled by the server");
  },
};

interface Words {
  readonly args: readonly string[];
  readonly dashAt: number | undefined;
}

/** Separates the range from the program after `--`. Without arguments, the range may come from the environment. */
function splitArguments(
  { shell: { env } }: Session,
  { args, dashAt }: Words,
): { range: string[]; program: readonly string[] } {
  const before = args.slice(0, dashAt);
  const program = dashAt === undefined ? [] : args.slice(dashAt);
  if (dashAt !== undefined && program.length === 0)
    throw usageError(`${badNumber} (found separator --, but no commands)`);
  const named = [env["ETCDCTL_WATCH_KEY"] ?? "", env["ETCDCTL_WATCH_RANGE_END"] ?? ""].filter((text) => text !== "");
  if (named.length > 0 && before.length > 0) throw usageError(`${badNumber} (found conflicting environment key)`);
  const range = before.length > 0 ? before : named;
  if (range.length === 0) throw usageError(badNumber);
  return { range, program };
}

function watchRequest(flags: FlagValues, range: readonly string[]): Partial<WatchCreateRequest> {
  const [first = ""] = range;
  // Go's etcdctl treats the second argument as the range end only if there is no third.
  const end = range.length === 2 ? range[1] : undefined;
  const isPrefix = flags.isOn("prefix");
  if (end !== undefined && isPrefix) throw usageError(endWithPrefix);
  const key = first === "" ? new Uint8Array(1) : bytesOf(first);
  return {
    key,
    rangeEnd: isPrefix ? (first === "" ? key : prefixEnd(key)) : bytesOf(end ?? ""),
    startRevision: flags.number("rev"),
    prevKv: flags.isOn("prev-kv"),
    progressNotify: flags.isOn("progress-notify"),
  };
}

/** A watch, and the program to run for each of its events. */
interface Following {
  readonly request: Partial<WatchCreateRequest>;
  readonly program: readonly string[];
}

/** Prints events until the server cancels the watch. */
async function followWatch(session: Session, { request, program }: Following): Promise<void> {
  const { shell } = session;
  let isCut = false;
  const onCut = (error: EtcdError | undefined): void => {
    if (isCut || error?.grpc !== grpcCodes.unavailable) return;
    shell.err(`Warning: the watch was interrupted, and tries to resume: ${error.message}\n`);
    isCut = true;
  };
  const client = await session.client();
  try {
    for await (const response of watchResponses(client, request, onCut)) {
      isCut = false;
      const { events, canceled, header } = response;
      if (canceled) shell.err(`watch was canceled (${reasonOf(response)})\n`);
      else if (events.length === 0) shell.out(`progress notify: ${header?.revision ?? 0}\n`);
      session.show(watchView(response));
      if (program.length > 0) await runForEvents(session, { response, program });
    }
  } catch (error) {
    if (error instanceof ExitError) throw error;
    if (!client.isClosed) shell.err(`watch was canceled (${errorText(error)})\n`);
  }
}

function reasonOf({ compactRevision, cancelReason }: WatchResponse): string {
  if (compactRevision !== 0) return "etcdserver: mvcc: required revision has been compacted";
  if (cancelReason === "") return "etcdserver: mvcc: required revision is a future revision";
  const isWhole = errorCodeOfText(cancelReason) !== undefined || cancelReason.startsWith("rpc error: ");
  return isWhole ? cancelReason : `rpc error: code = FailedPrecondition desc = ${cancelReason}`;
}

async function runForEvents(
  { shell }: Session,
  { response, program }: { readonly response: WatchResponse; readonly program: readonly string[] },
): Promise<void> {
  for (const event of response.events) {
    const { reason } = await shell.run(program, {
      ETCD_WATCH_REVISION: String(response.header?.revision ?? 0),
      ETCD_WATCH_EVENT_TYPE: goQuote(eventName(event)),
      ETCD_WATCH_KEY: goQuote(event.kv?.key ?? ""),
      ETCD_WATCH_VALUE: goQuote(event.kv?.value ?? ""),
    });
    if (reason === undefined) continue;
    const quoted = program.map((word) => goQuote(word)).join(" ");
    shell.err(`command [${quoted}] error (${reason})\n`);
    throw new ExitError(exitCodes.error);
  }
}

/**
 * Reads `watch …` and `progress` commands line by line. The watches run concurrently, and a failing program ends all of
 * them.
 */
async function readWatches(session: Session): Promise<void> {
  const { shell } = session;
  const client = await session.client();
  let fail: (error: unknown) => void = () => {};
  const failed = new Promise<never>((_, reject) => {
    fail = reject;
  });
  for (;;) {
    const line = await Promise.race([shell.readLine(), failed]);
    if (line === undefined || !line.isWhole) {
      throw new ExitError(exitCodes.invalidInput, "error reading watch request line: EOF");
    }
    const words = splitLine(line.text);
    if (words.length === 0) shell.err(`Invalid command: ${line.text} (watch and progress supported)\n`);
    else if (words[0] === "progress") fullClientOf(client).watches.relayProgress();
    else if (words[0] !== "watch") shell.err(`Invalid command ${line.text} (only support watch)\n`);
    else {
      const following = parseWatchLine(session, words);
      if (typeof following === "string") shell.err(`Invalid command ${line.text} (${following})\n`);
      else followWatch(session, following).catch(fail);
    }
  }
}

/**
 * Parses a line of interactive input. Returns the watch that it describes, or the reason why the line is skipped.
 * Throws an ExitError for invalid flags.
 */
function parseWatchLine(session: Session, words: readonly string[]): Following | string {
  const hasKey = words.length >= 2 || (session.shell.env["ETCDCTL_WATCH_KEY"] ?? "") !== "";
  if (!hasKey) return "command type or key is not provided";
  const flags = new FlagValues(watchFlags);
  const parsed = parseFlags(words.slice(1), flags);
  if (!parsed.ok) throw usageError(parsed.error);
  const { range, program } = splitArguments(session, parsed);
  if (range.length === 2 && flags.isOn("prefix")) return endWithPrefix;
  return { request: watchRequest(flags, range), program };
}
