/** `etcdutl cert list`: prints when the CAs and the newest certificates of a cluster's folder expire. */
import type { Command } from "../../cli/index.ts";
import { commandError } from "../../ports/index.ts";
import { formatTable } from "../../print/index.ts";
import type { UtlSession } from "../utl-session.ts";
import { caPaths, dayMs, readCa, trustedCas } from "./cluster-cas.ts";
import { type ClusterDraft, withDraft } from "./cluster-draft.ts";

interface Listed {
  readonly file: string;
  readonly expires: string;
  readonly daysLeft: number;
  readonly status: "valid" | "expired" | "revoked";
}

/** Defines the command `etcdutl cert list`. */
export const listCommand: Command<UtlSession> = {
  use: "list DIR",
  short: "Lists the certificates and when they expire",
  long: 'Lists the newest certificates that were issued. "etcdutl cert check" checks the ones that the members use.',
  argumentCount: 1,
  run: (session) => withDraft(session, { isReadOnly: true, use: (draft) => list(session, draft) }),
};

function list(session: UtlSession, draft: ClusterDraft): void {
  const format = session.checkFormat();
  if (format === "fields" || format === "protobuf")
    throw commandError(`cert list cannot print ${format}: use -w table or -w json`);

  const listed = listCertificates(draft);
  if (format === "json") {
    session.shell.out(`${JSON.stringify(listed)}\n`);
    return;
  }

  const rows = listed.map(({ file, expires, daysLeft, status }) => [file, expires, String(daysLeft), status]);
  session.shell.out(formatTable({ titles: ["certificate", "expires", "days left", "status"], rows }));
  if (draft.record.rotation !== "none")
    session.shell.out(`A CA rotation is in progress. Continue it with: etcdutl cert rotate ${draft.shown()}\n`);
}

function listCertificates(draft: ClusterDraft): Listed[] {
  // Later entries replace earlier ones, so each file has its newest certificate.
  const byFile = new Map<string, { readonly expiresMs: number; readonly revokedMs?: number }>();
  for (const id of trustedCas(draft))
    byFile.set(caPaths(id).cert, { expiresMs: draft.pki.expiryOf(readCa(draft, id).cert) });
  for (const issued of draft.record.issued) byFile.set(`${issued.folder}/tls/${issued.name}.crt`, issued);

  return Array.from(byFile, ([file, { expiresMs, revokedMs }]) => {
    const leftMs = expiresMs - draft.nowMs;
    const validity = leftMs > 0 ? "valid" : "expired";
    return {
      file,
      expires: new Date(expiresMs).toISOString().replace(".000", ""),
      daysLeft: Math.max(0, Math.floor(leftMs / dayMs)),
      status: revokedMs === undefined ? validity : "revoked",
    };
  });
}
