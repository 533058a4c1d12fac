/** Saves the keys of a prefix in the format of `etcdctl export`, after showing a preview of their names. */
import { type KeyRecord, writeExport } from "@etcd-ts/data";
import { saveFile } from "../../adapters/index.ts";
import { explain, Leases } from "../../api/index.ts";
import { type ByteString, fromArray, prefixRange, toArray } from "../../lib/byte-string.ts";
import { counted, formatCount } from "../../lib/format.ts";
import { Dialog, KeyText, Notice, useApp, useRequest } from "../../ui/index.ts";
import { PreviewList } from "./preview-list.tsx";
import { readRecords } from "./read-records.ts";

/** Reads the keys with a prefix at the current revision, and downloads them as a file when the user confirms. */
export function ExportDialog({ prefix, onClose }: { readonly prefix: ByteString; readonly onClose: () => void }) {
  const { connection } = useApp();
  const { value: read, error } = useRequest((signal) => readRecords(connection, { ...prefixRange(prefix), signal }));

  const save = async () => {
    if (read === undefined) return;
    const header = { prefix: toArray(prefix), revision: read.revision };

    let text = "";
    for await (const piece of writeExport(header, withTtls(read.records, new Leases(connection)))) text += piece;

    const name = ["etcd", ...(prefix.slice(0, 100).match(/\w+/g) ?? []), read.revision].join("-");
    saveFile(`${name}.jsonl`, new TextEncoder().encode(text));
  };

  return (
    <Dialog title="Export keys" action="Download" isDisabled={read === undefined} onSubmit={save} onClose={onClose}>
      {error !== undefined && <Notice state="bad">{explain(error)}</Notice>}
      {error === undefined && read === undefined && <p class="hint">Reading the keys…</p>}
      {read !== undefined && (
        <>
          <p>
            {counted(read.records.length, "key")} at revision {formatCount(read.revision)}. The file has every value,
            also those of Secrets.
          </p>
          <PreviewList rows={read.records} show={({ key }) => <KeyText bytes={fromArray(key)} />} />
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
