/**
 * `etcdutl chart-secrets`: generates the Helm chart's Secrets in the cluster, so that rendering the chart needs neither
 * randomness nor the cluster's state. Only the chart's setup pod runs it, in each of its rounds.
 *
 * Invariants: a private key, password or token that exists is never replaced, even by a concurrent run. A Secret is
 * written only if it differs. The copy of a password never outlasts its round, unlike that of root's certificate.
 */
import type { Command } from "../../cli/index.ts";
import { type Credentials, failCommand, type PageError } from "../../ports/index.ts";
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
/** How long before its end the CA is renewed. Applications have that long to load the new certificates. */
const renewalMs = 365 * 86_400_000;
const probeTimeoutMs = 3_000;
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

  // If a Secret cannot be read below, its password may have changed, and the last copy would undo that.
  for (const wanted of plan.secrets)
    if (wanted.random !== undefined) await copyToFiles(session, { [wanted.random]: "" }, wanted);

  // Go on after a failure, because a revocation needs the copy of root's certificate.
  const problems = new Set<string>();
  const note = ({ message }: Error) => void problems.add(message);
  const ca = await ensureCa(session, api, plan).catch(note);
  const trusted = plan.trustFile === undefined ? ca?.cert : await shell.readFile(plan.trustFile).then(textOf, note);

  const ensure = async (wanted: WantedSecret) => {
    const stored = await api.read(wanted.name);
    const lacksCa = wanted.certificate !== undefined && ca === undefined;
    const secret = lacksCa ? stored : await completed(session, stored, { wanted, ca, trusted });

    const isSame = JSON.stringify(secret) === JSON.stringify(stored);
    const isInForce = isSame || (await api.write(secret).then(() => true, note));
    await copyToFiles(session, (isInForce ? secret : stored).data, wanted);
  };
  await Promise.all(plan.secrets.map((wanted) => ensure(wanted).catch(note)));
  if (problems.size > 0) throw new Error([...problems].join("; "));
}

async function copyToFiles({ shell }: UtlSession, data: Secret["data"], { files = {} }: WantedSecret): Promise<void> {
  for (const [key, path] of Object.entries(files)) {
    const value = data[key];
    if (value === undefined) continue;

    const file = await shell.createFile(path);
    await file.write(bytesOf(value));
    await file.finish();
  }
}

/** Returns the stored CA, renewed if that is due, or a new one if nothing depends on an earlier one. */
async function ensureCa(session: UtlSession, api: KubernetesSecrets, plan: Plan): Promise<Credentials | undefined> {
  if (plan.ca === undefined) return undefined;
  const { pki } = session.provisioning;

  const stored = await api.read(plan.ca);
  if (stored.version !== undefined) {
    const ca = { cert: stored.data["tls.crt"] ?? "", key: stored.data["tls.key"] ?? "" };
    if (!pki.isPair(ca)) throw new Error(`the secret ${plan.ca} needs a CA in tls.crt, and its key in tls.key`);
    if (pki.expiryOf(ca.cert) - session.shell.nowMs() > renewalMs) return ca;

    // With the same key and subject, old and new certificates trust each other. Another tool's CA is left to that tool.
    const renewed = await createCa(session, plan.ca, ca.key).catch(() => undefined);
    const subjectOf = ({ cert }: Credentials) => pki.describe(cert)[0]?.subject;
    return renewed !== undefined && subjectOf(renewed) === subjectOf(ca) ? storeCa(api, stored, renewed) : ca;
  }

  for (const { name } of plan.secrets) {
    if ((await api.read(name)).data["tls.crt"] === undefined) continue;
    throw new Error(
      `the secret ${plan.ca} is missing, but ${name} has a certificate. Restore ${plan.ca}. ` +
        `For a new CA, which locks out all clients until they have new certificates, delete ${name}`,
    );
  }

  // With a trust file, members that run on other certificates can be switching to the chart's.
  if (plan.trustFile === undefined && (await isServingTls(session)))
    throw new Error(
      `the secret ${plan.ca} is missing, but the cluster is running. Restore ${plan.ca}. ` +
        "For a new CA, which locks out all clients until they have new certificates, delete the members' pods",
    );
  return storeCa(api, stored, await createCa(session, plan.ca, pki.createKey()));
}

async function createCa({ shell, provisioning }: UtlSession, commonName: string, key: string): Promise<Credentials> {
  const notBeforeMs = shell.nowMs() - clockSkewMs;
  const period = { notBeforeMs, notAfterMs: notBeforeMs + caValidityMs };
  return { key, cert: await provisioning.pki.createCa({ ...period, key, organization, commonName }) };
}

async function storeCa(api: KubernetesSecrets, stored: Secret, ca: Credentials): Promise<Credentials> {
  await api.write({ ...stored, data: { "tls.crt": ca.cert, "tls.key": ca.key, "ca.crt": ca.cert } });
  return ca;
}

/** Returns whether the release's Service presents a certificate. Without the CA, that shows as a TLS error. */
async function isServingTls({ shell }: UtlSession): Promise<boolean> {
  const endpoint = shell.env["ETCDCTL_ENDPOINTS"];
  if (endpoint === undefined) return false;

  const tls = { cert: "", key: "", cacert: "", insecureSkipVerify: false };
  return shell.fetchPage({ url: `${endpoint}/version`, tls, timeoutMs: probeTimeoutMs }).then(
    () => true,
    (error: PageError) => error.hasCertificate === true,
  );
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
  return {
    ...stored,
    data: { ...data, "tls.crt": cert, "tls.key": key },
    annotations: { ...stored.annotations, [issuedFor]: digest },
  };
}
