/**
 * Evaluates the Range request of `get --from` or `get --pattern` against a source, with the filters, sorting and limit
 * that a server would apply.
 */
import { compareBytes, type KeyRecord } from "@etcd-ts/data";
import { KeyValue, RangeRequest, RangeResponse, ResponseHeader, SortOrder, SortTarget } from "@etcd-ts/proto";
import { bytesOf } from "../../text/index.ts";
import type { Session } from "../session.ts";
import { sourceOfFlags, warnIfNotExported, withSource } from "./open-source.ts";
import { browseSource, patternHead, type Source } from "./source.ts";

const orders: Readonly<Record<number, (left: KeyRecord, right: KeyRecord) => number>> = {
  [SortTarget.KEY]: (left, right) => compareBytes(left.key, right.key),
  [SortTarget.VALUE]: (left, right) => compareBytes(left.value, right.value),
  [SortTarget.VERSION]: (left, right) => left.version - right.version,
  [SortTarget.CREATE]: (left, right) => left.createRevision - right.createRevision,
  [SortTarget.MOD]: (left, right) => left.modRevision - right.modRevision,
};

/** Returns the Range response from the source in `--from`. With `--pattern`, the request's key is the pattern. */
export async function rangeFromSource(session: Session, fields: Partial<RangeRequest>): Promise<RangeResponse> {
  const request = RangeRequest.create(fields);
  const isPattern = session.flags.isOn("pattern");
  const key = isPattern ? patternHead(request.key) : request.key;
  const choice = { ...sourceOfFlags(session), readableKey: key, serializable: request.serializable };

  return withSource(session, choice, async (source) => {
    const range = { key, rangeEnd: request.rangeEnd };
    const response = await serve(isPattern ? matchesIn(source, request) : source.read(range), request);
    response.header = ResponseHeader.create({ revision: source.revision });

    if (response.count === 0) warnIfNotExported(session, { source, key });
    if (response.count === 0 && session.flags.isOn("decode")) session.shell.err("Warning: no key was found\n");
    return response;
  }).catch((error: unknown) => {
    throw session.failure(error);
  });
}

async function* matchesIn(source: Source, request: RangeRequest): AsyncGenerator<KeyRecord> {
  const keysOnly = request.countOnly || (request.keysOnly && request.sortTarget !== SortTarget.VALUE);
  for await (const { kv } of browseSource(source, { pattern: request.key, delimiter: bytesOf("/"), keysOnly }))
    yield kv!;
}

async function serve(records: AsyncIterable<KeyRecord>, request: RangeRequest): Promise<RangeResponse> {
  const { sortTarget, keysOnly, countOnly } = request;
  const limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
  const direction = request.sortOrder === SortOrder.DESCEND ? -1 : 1;
  const isInOrder = sortTarget === SortTarget.KEY && direction === 1;

  const matches: KeyRecord[] = [];
  let count = 0;
  for await (const record of records) {
    count++;
    const isFull = countOnly || (isInOrder && matches.length > limit);
    if (!isFull && passesFilters(record, request)) matches.push(record);
  }

  if (!isInOrder) matches.sort((left, right) => direction * orders[sortTarget]!(left, right));
  const kvs = matches.slice(0, limit).map((kv) => KeyValue.create(keysOnly ? { ...kv, value: new Uint8Array() } : kv));
  return RangeResponse.create({ kvs, count, more: matches.length > limit });
}

function passesFilters({ createRevision, modRevision }: KeyRecord, request: RangeRequest): boolean {
  if (createRevision < request.minCreateRevision || modRevision < request.minModRevision) return false;
  if (request.maxCreateRevision > 0 && createRevision > request.maxCreateRevision) return false;
  return request.maxModRevision === 0 || modRevision <= request.maxModRevision;
}
