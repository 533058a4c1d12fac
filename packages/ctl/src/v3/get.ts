/** `etcdctl get`: reads one key, a range, a prefix, or all keys from a given key on. */
import { EtcdError, services } from "@etcd-ts/client";
import { type RangeRequest, RangeResponse, SortOrder, SortTarget } from "@etcd-ts/proto";
import { type Command, type Flag, type FlagValues, numberFlag, switchFlag, textFlag } from "../cli/index.ts";
import { ExitError, exitCodes, usageError } from "../ports/index.ts";
import { rangeView } from "../print/index.ts";
import { bytesOf, goQuote, prefixEnd } from "../text/index.ts";
import { decodeFlags, decoderOf } from "./decode.ts";
import { helpTitles } from "./help-titles.ts";
import type { Session } from "./session.ts";
import type { KeyRange } from "./sources/source.ts";
import { fromFlags } from "./sources/source-name.ts";

const sortTargets: Readonly<Record<string, SortTarget>> = {
  CREATE: SortTarget.CREATE,
  KEY: SortTarget.KEY,
  MODIFY: SortTarget.MOD,
  VALUE: SortTarget.VALUE,
  VERSION: SortTarget.VERSION,
};
const sortOrders: Readonly<Record<string, SortOrder>> = { ASCEND: SortOrder.ASCEND, DESCEND: SortOrder.DESCEND };

/** The flag that chooses between linearizable and serializable reads. */
export const consistencyFlag: Flag = textFlag("consistency", "Linearizable(l) or Serializable(s)", {
  preset: "l",
  choices: ["l", "s"],
});

/** The flag that makes the argument of `get` or `ls` a pattern. */
export const patternFlag: Flag = switchFlag("pattern", 'Match keys: "*" stands for any text within one path segment');

/** The flags of `get`. A `get` request inside `etcdctl txn` accepts them too. */
export const getFlags: readonly Flag[] = [
  consistencyFlag,
  textFlag("order", "Order of results; ASCEND or DESCEND (ASCEND by default)", { choices: Object.keys(sortOrders) }),
  textFlag("sort-by", "Sort target; CREATE, KEY, MODIFY, VALUE, or VERSION", { choices: Object.keys(sortTargets) }),
  numberFlag("limit", "Maximum number of results"),
  switchFlag("prefix", "Get keys with matching prefix"),
  switchFlag("from-key", "Get keys that are greater than or equal to the given key using byte compare"),
  numberFlag("rev", "Specify the kv revision"),
  switchFlag("keys-only", "Get only the keys"),
  switchFlag("count-only", "Get only the count"),
  switchFlag("print-value-only", 'Only write values when using the "simple" output format'),
  numberFlag("min-create-rev", "Minimum create revision"),
  numberFlag("max-create-rev", "Maximum create revision"),
  numberFlag("min-mod-rev", "Minimum modification revision"),
  numberFlag("max-mod-rev", "Maximum modification revision"),
  switchFlag("stream", "Use the RangeStream RPC"),
];

/** Returns whether a serializable read was requested. */
export function isSerializable(flags: FlagValues): boolean {
  const consistency = flags.text("consistency");
  if (consistency === "s" || consistency === "l") return consistency === "s";
  throw new ExitError(exitCodes.badFeature, `unknown consistency flag ${goQuote(consistency)}`);
}

/** Returns the request that flags and arguments of `get` describe. */
export function rangeRequest(flags: FlagValues, args: readonly string[]): Partial<RangeRequest> {
  const [first, end] = args;
  const isPrefix = flags.isOn("prefix");
  const isFromKey = flags.isOn("from-key");
  const keysOnly = flags.isOn("keys-only");
  const countOnly = flags.isOn("count-only");
  if (first === undefined)
    throw usageError("get command needs one argument as key and an optional argument as range_end");

  if (isPrefix && isFromKey) throw usageError("`--prefix` and `--from-key` cannot be set at the same time, choose one");
  if (keysOnly && countOnly)
    throw usageError("`--keys-only` and `--count-only` cannot be set at the same time, choose one");
  const serializable = isSerializable(flags);
  if (end !== undefined && (isPrefix || isFromKey)) {
    throw usageError("too many arguments, only accept one argument when `--prefix` or `--from-key` is set");
  }

  const positive = (name: string): number => Math.max(0, flags.number(name));
  const minCreateRevision = positive("min-create-rev");
  const maxCreateRevision = positive("max-create-rev");
  const minModRevision = positive("min-mod-rev");
  const maxModRevision = positive("max-mod-rev");
  const { sortOrder, sortTarget } = sortingOf(flags);

  const orderProblem = (kind: string, [least, most]: readonly [number, number]): void => {
    if (most > 0 && least > most) {
      throw new ExitError(exitCodes.badFeature, `getMin${kind}Rev(=${least}) > getMax${kind}Rev(=${most})`);
    }
  };

  orderProblem("Create", [minCreateRevision, maxCreateRevision]);
  orderProblem("Mod", [minModRevision, maxModRevision]);
  return {
    ...keyRange(first, { end, isPrefix, isFromKey }),
    limit: flags.number("limit"),
    revision: positive("rev"),
    sortTarget,
    sortOrder,
    serializable,
    keysOnly,
    countOnly,
    minCreateRevision,
    maxCreateRevision,
    minModRevision,
    maxModRevision,
  };
}

function sortingOf(flags: FlagValues): { sortOrder: SortOrder; sortTarget: SortTarget } {
  const order = flags.text("order");
  const target = flags.text("sort-by");
  const sortOrder = order === "" ? SortOrder.NONE : sortOrders[order.toUpperCase()];
  if (sortOrder === undefined) throw new ExitError(exitCodes.badFeature, `bad sort order ${order}`);

  const sortTarget = target === "" ? SortTarget.KEY : sortTargets[target.toUpperCase()];
  if (sortTarget === undefined) throw new ExitError(exitCodes.badFeature, `bad sort target ${target}`);

  // Do not request a sort for ascending key order: keys are already in that order, and a sort would make the member
  // read all of them first.
  const isUsual = sortTarget === SortTarget.KEY && sortOrder === SortOrder.ASCEND;
  return { sortTarget, sortOrder: isUsual ? SortOrder.NONE : sortOrder };
}

/** Returns the range for a key combined with `--prefix`, `--from-key` or a range end. */
export function keyRange(
  first: string,
  {
    end,
    isPrefix,
    isFromKey,
  }: { readonly end?: string | undefined; readonly isPrefix: boolean; readonly isFromKey: boolean },
): KeyRange {
  const key = bytesOf(first);
  if (!isPrefix && !isFromKey) return { key, rangeEnd: bytesOf(end ?? "") };
  const openEnd = new Uint8Array(1);
  return key.length === 0
    ? { key: openEnd, rangeEnd: openEnd }
    : { key, rangeEnd: isPrefix ? prefixEnd(key) : openEnd };
}

/** Defines the command `etcdctl get`. */
export const getCommand: Command<Session> = {
  use: "get [options] <key> [range_end]",
  short: "Gets the key or a range of keys",
  group: helpTitles.keys,
  flags: [...getFlags, patternFlag, ...decodeFlags, ...fromFlags],
  async run(session) {
    const { flags } = session;
    const request = rangeRequest(flags, session.args);
    await decoderOf(session);

    const response = await readRange(session, request);
    if (flags.isOn("count-only") && session.format !== "fields")
      throw usageError("--count-only is only for `--write-out=fields`");

    if (flags.isOn("print-value-only")) {
      if (session.format !== "simple") throw usageError("print-value-only is only for `--write-out=simple`");
      session.valuesOnly = true;
    }

    session.show(rangeView(response));
  },
};

async function readRange(session: Session, request: Partial<RangeRequest>): Promise<RangeResponse> {
  const { flags } = session;
  if (flags.isOn("pattern") && (request.rangeEnd?.length !== 0 || request.key?.length === 0))
    throw usageError("--pattern needs one argument as pattern, and excludes --prefix and --from-key");

  if (flags.isOn("pattern") || fromFlags.some(({ name }) => flags.isSet(name))) {
    const { rangeFromSource } = await import("./sources/range-from-source.ts");
    return rangeFromSource(session, request);
  }

  return flags.isOn("stream") ? readStream(session, request) : session.call(services.KV.Range, request);
}

/**
 * Calls RangeStream, and merges its chunks into one response: the keys of all chunks, the last header, and the greatest
 * count.
 */
async function readStream(
  session: Session,
  request: Partial<RangeRequest>,
  leftMs = session.timeoutMs,
): Promise<RangeResponse> {
  const client = await session.client();
  const stream = client.stream(services.KV.RangeStream, { timeoutMs: leftMs });
  let whole = RangeResponse.create();
  try {
    void stream.send(request);
    stream.finish();
    for await (const { rangeResponse: piece } of stream) {
      if (piece === undefined) continue;
      const kvs = whole.kvs;
      for (const kv of piece.kvs) kvs.push(kv);
      whole = { ...piece, header: piece.header ?? whole.header, kvs, count: Math.max(whole.count, piece.count) };
    }
  } catch (error) {
    const delayMs = error instanceof EtcdError ? error.retryAfterMs : undefined;
    if (delayMs === undefined || delayMs >= leftMs) throw session.failure(error);
    await session.shell.sleep(delayMs);
    return readStream(session, request, leftMs - Math.max(1, delayMs));
  }

  return whole;
}
