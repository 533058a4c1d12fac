/**
 * `etcdutl chart-secrets`: generates the Helm chart's Secrets in the cluster, so that rendering the chart needs neither
 * randomness nor the cluster's state. Only the chart's setup pod runs it.
 *
 * Invariant: a CA, private key, password or token that exists is never replaced, even by a concurrent run.
 */
import type { Command } from "../../cli/index.ts";
import { type Credentials, failCommand } from "../../ports/index.ts";
import { bytesOf, textOf } from "../../text/index.ts";
import type { UtlSession } from "../utl-session.ts";
import { KubernetesSecrets, type NewMetadata, type Secret } from "./kubernetes-secrets.ts";

/** The command's argument, which the chart's `setup.yaml` renders. */
interface Plan {
  /** The name of the CA's Secret; absent if the chart issues no certificates. */
  readonly ca?: string;
  /** The file with the CAs that clients trust, in place of the chart's CA. */
  readonly trustFile?: string;
  readonly metadata: NewMetadata;
  readonly secrets: readonly WantedSecret[];
}

interface WantedSecret {
  readonly name: string;
  readonly values?: Readonly<Record<string, string>>;
  /** The key that gets a random value. */
  readonly random?: string;
  /** The common name of a certificate and, for a server, its subject alternative names. */
  readonly certificate?: { readonly name: string; readonly hosts?: readonly string[] };
  /** Map from a key to the file to which its value is copied, for the commands that follow in the pod. */
  readonly files?: Readonly<Record<string, string>>;
}

const organization = "etcd-ts";
const clockSkewMs = 3_600_000;
const caValidityMs = 3650 * 86_400_000;
/** The annotation with a digest of a certificate's names and CA. When they change, the certificate is issued again. */
const issuedFor = "etcd-ts/issued-for";

/** Defines the hidden command `etcdutl chart-secrets`. */
export const chartSecretsCommand: Command<UtlSession> = {
  use: "chart-secrets <plan>",
  short: "Generates the missing Secrets of the Helm chart",
  isHidden: true,
  isWhole: true,
  argumentCount: 1,
  run: (session) => ensureSecrets(session).catch(failCommand),
};

async function ensureSecrets(session: UtlSession): Promise<void> {
  const { shell } = session;
  const plan: Plan = JSON.parse(session.args[0]!);
  const runId = session.provisioning.pki.randomHex(8);
  const api = new KubernetesSecrets(shell, { metadata: plan.metadata, runId });

  const ca = await ensureCa(session, api, plan);
  const trusted = plan.trustFile === undefined ? ca?.cert : textOf(await shell.readFile(plan.trustFile));

  for (const wanted of plan.secrets) {
    const stored = await api.read(wanted.name);
    const secret = await completed(session, stored, { wanted, ca, trusted });
    if (JSON.stringify(secret) !== JSON.stringify(stored)) await api.write(secret);

    for (const [key, path] of Object.entries(wanted.files ?? {})) {
      const file = await shell.createFile(path);
      await file.write(bytesOf(secret.data[key]!));
      await file.finish();
    }
  }
}

/** Returns the stored CA, or a new one if no certificate depends on an earlier one. */
async function ensureCa(session: UtlSession, api: KubernetesSecrets, plan: Plan): Promise<Credentials | undefined> {
  if (plan.ca === undefined) return undefined;
  const { pki } = session.provisioning;

  const stored = await api.read(plan.ca);
  if (stored.version !== undefined) {
    const ca = { cert: stored.data["tls.crt"] ?? "", key: stored.data["tls.key"] ?? "" };
    if (!pki.isPair(ca)) throw new Error(`the secret ${plan.ca} needs a CA in tls.crt, and its key in tls.key`);
    return ca;
  }

  for (const { name } of plan.secrets) {
    if ((await api.read(name)).data["tls.crt"] === undefined) continue;
    throw new Error(
      `the secret ${plan.ca} is missing, but ${name} has a certificate. Restore ${plan.ca}. ` +
        `For a new CA, which locks out all clients until they have new certificates, delete ${name}`,
    );
  }

  const key = pki.createKey();
  const notBeforeMs = session.shell.nowMs() - clockSkewMs;
  const period = { notBeforeMs, notAfterMs: notBeforeMs + caValidityMs };
  const cert = await pki.createCa({ ...period, key, organization, commonName: plan.ca });
  await api.write({ ...stored, data: { "tls.crt": cert, "tls.key": key, "ca.crt": cert } });
  return { cert, key };
}

/** Returns a copy of a Secret with everything that the plan wants in it. */
async function completed(
  { shell, provisioning: { pki } }: UtlSession,
  stored: Secret,
  { wanted, ca, trusted }: { wanted: WantedSecret; ca: Credentials | undefined; trusted: string | undefined },
): Promise<Secret> {
  const data = { ...stored.data, ...wanted.values };
  if (wanted.random !== undefined) data[wanted.random] ??= pki.randomHex(24);
  if (trusted !== undefined) data["ca.crt"] = trusted;
  if (wanted.certificate === undefined || ca === undefined) return { ...stored, data };

  const { name, hosts = [] } = wanted.certificate;
  const digest = pki.holderIdOf(JSON.stringify([name, hosts, ca.cert]));
  const key = data["tls.key"] ?? pki.createKey();
  if (stored.annotations[issuedFor] === digest && pki.isPair({ cert: data["tls.crt"] ?? "", key }))
    return { ...stored, data };

  const subject = { organization, name, hasCommonName: true, hosts };
  const period = { notBeforeMs: shell.nowMs() - clockSkewMs, notAfterMs: pki.expiryOf(ca.cert) };
  const usages = hosts.length === 0 ? (["client"] as const) : (["server", "client"] as const);
  const cert = await pki.issue({ ...subject, ...period, key, usages, serial: `01${pki.randomHex(15)}` }, ca);
  return { ...stored, data: { ...data, "tls.crt": cert, "tls.key": key }, annotations: { [issuedFor]: digest } };
}
