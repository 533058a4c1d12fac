/** Saves the keys of a prefix in the format of `etcdctl export`, after showing a preview of their names. */
import { type KeyRecord, writeExport } from "@etcd-ts/data";
import { encodeText } from "@etcd-ts/proto";
import { saveFile } from "../../adapters/index.ts";
import { KeyValues, Leases } from "../../api/index.ts";
import { type ByteString, prefixRange, toArray } from "../../lib/byte-string.ts";
import { counted, formatCount } from "../../lib/format.ts";
import { Dialog, ErrorNotice, KeyText, useApp, useRequest } from "../../ui/index.ts";
import { checkSize, readRecords, recordOverheadBytes } from "./read-records.ts";

const previewKeys = 100;

/**
 * Shows the first names under a prefix. When the user confirms, reads the keys at one revision and downloads them as a
 * file.
 */
export function ExportDialog({ prefix, onClose }: { readonly prefix: ByteString; readonly onClose: () => void }) {
  const { connection } = useApp();
  const range = prefixRange(prefix);
  const { value: preview, error } = useRequest(async (signal) => {
    const names = await new KeyValues(connection).range({ ...range, form: "keys", limit: previewKeys }, { signal });
    checkSize(names.count * recordOverheadBytes);
    return names;
  });

  const save = async (signal: AbortSignal) => {
    const read = await readRecords(connection, { ...range, signal });
    const header = { prefix: toArray(prefix), revision: read.revision };

    let text = "";
    for await (const piece of writeExport(header, withTtls(read.records, new Leases(connection)))) text += piece;

    const name = ["etcd", ...(prefix.slice(0, 100).match(/\w+/g) ?? []), read.revision].join("-");
    saveFile(`${name}.jsonl`, encodeText(text));
  };

  return (
    <Dialog title="Export keys" action="Download" isDisabled={preview === undefined} onSubmit={save} onClose={onClose}>
      <ErrorNotice error={error} state="bad" />
      {error === undefined && preview === undefined && <p class="hint">Counting the keys…</p>}
      {preview !== undefined && (
        <>
          <p>{counted(preview.count, "key")}. The file has every value, also those of Secrets.</p>
          <ul class="preview" aria-label="Preview">
            {preview.found.map(({ key }) => (
              <li key={key}>
                <KeyText bytes={key} />
              </li>
            ))}
            {preview.count > previewKeys && <li class="hint">and {formatCount(preview.count - previewKeys)} more</li>}
          </ul>
        </>
      )}
    </Dialog>
  );
}

async function* withTtls(records: readonly KeyRecord[], leases: Leases): AsyncGenerator<KeyRecord> {
  const ttls = new Map<bigint, number>();
  for (const record of records) {
    const { lease } = record;
    if (lease !== 0n && !ttls.has(lease)) ttls.set(lease, await leases.grantedSeconds(lease));
    yield { ...record, ttl: ttls.get(lease) };
  }
}
