/**
 * Formats usage reports, quotas and rate limits. Their JSON includes fields with zero values, and shows prefixes as
 * text.
 */
import { encodeBase64 } from "@etcd-ts/data";
import { quotapb } from "@etcd-ts/proto";
import { goQuote, isUtf8, textOf } from "../text/index.ts";
import { formatBinaryBytes } from "./format-bytes.ts";
import { formatTable, type Rows } from "./format-table.ts";
import type { View } from "./view.ts";

/** Returns a name with control characters and invalid UTF-8 escaped. */
export function printable(name: string): string {
  return name === "" ? '""' : goQuote(name).slice(1, -1);
}

/** Shows the key count and size of each key prefix, largest first, and then the total. */
export function usageView(response: quotapb.UsageResponse): View {
  const { header, total = quotapb.PrefixUsage.create(), rows, omitted } = response;
  const cells = ({ keys, liveBytes, historyBytes }: quotapb.PrefixUsage) => [
    String(keys),
    formatBinaryBytes(liveBytes),
    formatBinaryBytes(historyBytes),
  ];

  const table = (): Rows => ({
    titles: ["prefix", "keys", "live bytes", "history bytes"],
    rows: [
      ...rows.map((row) => [printable(textOf(row.prefix)), ...cells(row)]),
      [total.prefix.length === 0 ? "total" : `total of ${printable(textOf(total.prefix))}`, ...cells(total)],
    ],
  });

  const jsonOf = ({ prefix, keys, liveBytes, historyBytes }: quotapb.PrefixUsage) => ({
    ...prefixJson(prefix),
    keys,
    live_bytes: liveBytes,
    history_bytes: historyBytes,
  });

  return {
    simple: () => [formatTable(table()), omitted > 0 ? `${omitted} smaller prefixes are not shown; see --limit\n` : ""],
    table,
    json: () =>
      JSON.stringify({ revision: header?.revision, total: jsonOf(total), prefixes: rows.map(jsonOf), omitted }),
    protobuf: () => quotapb.UsageResponse.encode(response),
  };
}

/** Shows quotas with their current usage. */
export function quotaListView(response: quotapb.QuotaListResponse): View {
  const { quotas } = response;
  const table = (): Rows => ({
    titles: ["prefix", "bytes", "max bytes", "keys", "max keys"],
    rows: quotas.map(({ prefix, usedBytes, maxBytes, usedKeys, maxKeys }) => [
      printable(textOf(prefix)),
      formatBinaryBytes(usedBytes),
      limitText(maxBytes, formatBinaryBytes),
      String(usedKeys),
      limitText(maxKeys),
    ]),
  });

  const jsonOf = ({ prefix, maxBytes, maxKeys, usedBytes, usedKeys }: quotapb.PrefixQuota) => ({
    ...prefixJson(prefix),
    max_bytes: maxBytes,
    max_keys: maxKeys,
    used_bytes: usedBytes,
    used_keys: usedKeys,
  });

  return {
    simple: () => (quotas.length === 0 ? [] : [formatTable(table())]),
    table,
    json: () => JSON.stringify({ quotas: quotas.map(jsonOf) }),
    protobuf: () => quotapb.QuotaListResponse.encode(response),
  };
}

/** Shows rate limits, one row for each name. */
export function rateLimitListView(response: quotapb.RateLimitListResponse): View {
  const { limits } = response;
  const table = (): Rows => ({
    titles: ["name", "writes/s", "reads/s", "read bytes/s", "watches", "write bytes/s"],
    rows: limits.map(({ name, writes, reads, readBytes, watches, writeBytes }) => [
      printable(name),
      limitText(writes),
      limitText(reads),
      limitText(readBytes, formatBinaryBytes),
      limitText(watches),
      limitText(writeBytes, formatBinaryBytes),
    ]),
  });

  const jsonOf = ({ name, writes, reads, readBytes, watches, writeBytes }: quotapb.RateLimit) => ({
    name,
    writes,
    reads,
    read_bytes: readBytes,
    watches,
    write_bytes: writeBytes,
  });

  return {
    simple: () => (limits.length === 0 ? [] : [formatTable(table())]),
    table,
    json: () => JSON.stringify({ limits: limits.map(jsonOf) }),
    protobuf: () => quotapb.RateLimitListResponse.encode(response),
  };
}

/** Shows that a quota or rate limit was deleted. */
export function deletedView(message: string, response: quotapb.DeleteResponse): View {
  return {
    simple: () => [`${message}\n`],
    json: () => JSON.stringify({ deleted: 1 }),
    protobuf: () => quotapb.DeleteResponse.encode(response),
  };
}

function limitText(limit: number, format: (limit: number) => string = String): string {
  return limit === 0 ? "unlimited" : format(limit);
}

/**
 * Returns the JSON fields for a prefix. If it is not valid UTF-8, `prefix` is escaped, and `prefix_base64` has the
 * exact bytes.
 */
function prefixJson(prefix: Uint8Array): { prefix: string; prefix_base64?: string } {
  const text = textOf(prefix);
  return isUtf8(text) ? { prefix: text } : { prefix: printable(text), prefix_base64: encodeBase64(prefix) };
}
