/** Reads the keys of a range at one revision, in pages whose size adapts to the size of the values. */
import { EtcdError } from "@etcd-ts/client";
import type { KeyValue, RangeRequest } from "@etcd-ts/proto";
import type { ReadPage } from "../../ports/index.ts";
import { joinBytes } from "../../text/index.ts";

const firstPageKeys = 16;
const pageKeysMax = 4_096;
const pageBytesTarget = 4 * 1024 * 1024;

/** Yields every key of the range in key order. Rejects with the error of a page, such as `compacted`. */
export async function* readKeys(
  readPage: ReadPage,
  range: Pick<RangeRequest, "key" | "rangeEnd" | "revision">,
): AsyncGenerator<KeyValue, undefined> {
  let { key } = range;
  let limit = firstPageKeys;
  for (;;) {
    const page = await readPage({ ...range, key, limit }).catch((error: unknown) => {
      if (limit > 1 && isTooLarge(error)) return undefined;
      throw error;
    });
    if (page === undefined) {
      limit = Math.ceil(limit / 4);
      continue;
    }
    yield* page.kvs;
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) return;
    key = joinBytes([last.key, Uint8Array.of(0)]);
    const pageBytes = page.kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0);
    limit = Math.min(pageKeysMax, 4 * limit, Math.ceil((limit * pageBytesTarget) / pageBytes));
  }
}

/** Returns whether a request or its response exceeded a size limit of the server, a proxy or the client. */
export function isTooLarge(error: unknown): boolean {
  if (!(error instanceof EtcdError)) return false;
  // gRPC libraries put the sizes into their text, so the error table has no code for it.
  const isGrpcLimit = error.code === "resourceExhausted" || error.code === "answerTooLarge";
  return isGrpcLimit || error.code === "requestTooLarge" || error.code === "tooManyOps";
}
