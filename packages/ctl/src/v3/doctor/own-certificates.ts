/**
 * Adds the files in `--cert` and `--cacert` to a diagnosis. The members cannot check them, and rarely say why they
 * reject one.
 */
import { type Diagnosis, shellWord } from "@etcd-ts/server";
import type { Session } from "../session.ts";

type Finding = Diagnosis["findings"][number];

const dayMs = 86_400_000;

/**
 * Returns the diagnosis with a finding for each of the command's own certificate files that has expired or expires
 * soon.
 */
export async function withOwnCertificates(session: Session, diagnosis: Diagnosis): Promise<Diagnosis> {
  const { flags, shell } = session;
  const { cert, cacert } = await session.cluster();
  const isSkipped = flags.list("skip").some((name) => name.trim() === "certificates");
  const warningMs = isSkipped ? Number.NEGATIVE_INFINITY : flags.durationMs("cert-expiry-warning");

  // A chain is valid until its first certificate expires, and a bundle of CAs is useful until its last one does.
  const files = [
    { flag: "cert", file: cert, pick: Math.min },
    { flag: "cacert", file: cacert, pick: Math.max },
  ];

  const own: Finding[] = [];
  for (const { flag, file, pick } of files) {
    const expiries = shell.readCertificates?.(file).map(({ expiresMs }) => expiresMs) ?? [];
    if (expiries.length === 0) continue;

    const expiresMs = pick(...expiries);
    const leftMs = expiresMs - shell.nowMs();
    const finding = findingOf({ flag, file, expiresMs, leftMs });

    const isLockedOut = leftMs <= 0 && diagnosis.members.length === 0 && diagnosis.findings.length === 0;
    if (isLockedOut) {
      const summary = `The cluster cannot be examined, because the certificate in --${flag} has expired.`;
      return { ...diagnosis, status: "critical", summary, findings: [{ ...finding, severity: "critical" }] };
    }
    if (leftMs < warningMs) own.push(finding);
  }

  if (own.length === 0) return diagnosis;
  const status = diagnosis.status === "critical" ? "critical" : "warning";
  return { ...diagnosis, status, findings: [...diagnosis.findings, ...own] };
}

interface Expiry {
  readonly flag: string;
  readonly file: string;
  readonly expiresMs: number;
  readonly leftMs: number;
}

function findingOf({ flag, file, expiresMs, leftMs }: Expiry): Finding {
  const date = new Date(expiresMs).toISOString();
  const when = leftMs <= 0 ? `expired at ${date}` : `expires in ${(leftMs / dayMs).toFixed(1)} days, at ${date}`;
  const remedy = 'Replace it. If etcdutl init made it, run "etcdutl cert renew DIR" and copy the new file.';

  const words = ["openssl", "x509", "-noout", "-subject", "-enddate", "-in", file];
  const command = words.map(shellWord).join(" ");
  return {
    check: "certificates",
    severity: "warning",
    message: `The certificate in --${flag} of this command, ${file}, ${when}. ${remedy}`,
    advice: [{ action: { kind: "shell", words }, command, loses: "" }],
    commands: [command],
  };
}
