/** `etcdutl cert issue`: writes a folder with a client certificate for a user. */
import { type Command, listFlag, switchFlag } from "../../cli/index.ts";
import { commandError } from "../../ports/index.ts";
import { goQuote } from "../../text/index.ts";
import type { UtlSession } from "../utl-session.ts";
import { changeFolder } from "./catch-up.ts";
import type { ClusterDraft } from "./cluster-draft.ts";
import { type ClusterRecord, membersOf, type User } from "./cluster-record.ts";
import { addHolders } from "./holder-files.ts";
import { clientUrlOf } from "./hosts.ts";
import { parseSan } from "./plan-members.ts";
import { readValidityMs, validityFlag } from "./validity-flag.ts";

/**
 * Matches an allowed user name: one that is valid as a folder name and as a certificate's common name, and needs no
 * shell quoting.
 */
const userName = /^[\p{L}\p{N}_][\p{L}\p{M}\p{N}_.@:+-]{0,63}$/u;

/** Defines the command `etcdutl cert issue`. */
export const issueCommand: Command<UtlSession> = {
  use: "issue DIR USER",
  short: "Issues a client certificate that logs in as USER",
  long:
    "Writes the certificate, its key and an env file to DIR/users/USER. " +
    "Create the user and its roles with etcdctl.",
  argumentCount: 2,
  flags: [
    { ...validityFlag, preset: "", usage: `${validityFlag.usage} (default: as for the cluster)` },
    switchFlag(
      "browser",
      "Issue a certificate for the dashboard and the JSON gateway. " +
        "It only opens the connection; its holder logs in with a password",
    ),
    listFlag(
      "proxy",
      "Issue the certificates of a gRPC proxy that clients reach under these DNS names or IP addresses",
    ),
  ],
  run: (session) => changeFolder(session, { use: (draft) => issue(session, draft) }),
};

async function issue(session: UtlSession, draft: ClusterDraft): Promise<void> {
  const [, name = ""] = session.args;
  if (!userName.test(name))
    throw commandError(
      `invalid user name ${goQuote(name)}: use up to 64 letters, digits and "_.@:+-", starting with a letter or digit`,
    );

  const folder = `users/${name}`;
  if (draft.record.holders.some((holder) => holder.folder === folder))
    throw commandError(
      `${name} already has a certificate: renew it with "etcdutl cert renew ${draft.shown()} ${folder}", or revoke it`,
    );

  const proxyHosts = session.flags.list("proxy").map((host) => parseSan(host, "proxy"));
  const isProxy = session.flags.isSet("proxy");
  if (isProxy) draft.record.format = 2;

  const user: User = {
    kind: "user",
    folder,
    name,
    isBrowser: isProxy || session.flags.isOn("browser"),
    ...(isProxy && { proxyHosts }),
    validityMs: session.flags.isSet(validityFlag.name) ? readValidityMs(session) : draft.record.defaults.validityMs,
  };
  await addHolders(draft, [user]);
  draft.commit();

  if (isProxy) session.shell.out(proxyText(draft.record, draft.shown(folder)));
  else session.shell.out(user.isBrowser ? browserText(draft, user) : userText(draft, user));
}

function userText(draft: ClusterDraft, { name, folder }: User): string {
  const issued =
    `Issued a certificate for ${name} in ${draft.shown(folder)}. To use it: . ` + `${draft.shown(`${folder}/env`)}\n`;
  if (name === "root") return issued;

  return `${issued}
If the user does not exist yet, create it as root, and give it a role:
  etcdctl user add ${name} --no-password
  etcdctl role add ${name}
  etcdctl role grant-permission ${name} readwrite --prefix /${name}/
  etcdctl user grant-role ${name} ${name}
`;
}

function browserText(draft: ClusterDraft, { name, folder }: User): string {
  const file = (base: string) => draft.shown(`${folder}/tls/${base}`);
  return `Issued a browser certificate in ${draft.shown(folder)}. It opens the connection, but is not a login.

Convert it to PKCS #12:
  openssl pkcs12 -export -in ${file("client.crt")} -inkey ${file("client.key")} -out ${draft.shown(`${folder}/browser.p12`)}
Import browser.p12 into the browser as your certificate, and ${file("ca.crt")} as an authority.
Then log in to the dashboard as a user with a password, such as one from: etcdctl user add ${name}
`;
}

function proxyText(record: ClusterRecord, shownFolder: string): string {
  return `Issued the certificates of a proxy in ${shownFolder}. Copy that folder to its host, and start it there:
  etcd grpc-proxy start --listen-addr 0.0.0.0:23790 --endpoints ${membersOf(record).map(clientUrlOf).join(",")} \\
    --cacert tls/ca.crt --cert tls/client.crt --key tls/client.key \\
    --cert-file tls/server.crt --key-file tls/server.key --trusted-ca-file tls/ca.crt --client-crl-file tls/client.crl

Its clients need a certificate to connect, and a password to log in.
`;
}
