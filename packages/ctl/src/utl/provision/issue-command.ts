/** `etcdutl cert issue`: writes a folder with a client certificate for a user. */
import type { Command } from "../../cli/index.ts";
import { goQuote } from "../../text/index.ts";
import type { UtlSession } from "../utl-session.ts";
import { type ClusterDraft, withDraft } from "./cluster-draft.ts";
import type { User } from "./cluster-record.ts";
import { addHolders } from "./holder-files.ts";
import { refusal } from "./refusal.ts";
import { readValidityMs, validityFlag } from "./validity-flag.ts";

/** Matches an allowed user name: one that is valid as a folder name and as a certificate's common name, and needs no shell quoting. */
const userName = /^[\p{L}\p{N}_][\p{L}\p{M}\p{N}_.@:+-]{0,63}$/u;

/** Defines the command `etcdutl cert issue`. */
export const issueCommand: Command<UtlSession> = {
  use: "issue DIR USER",
  short: "Issues a client certificate that logs in as USER",
  long: "Writes the certificate, its key and an env file to DIR/users/USER. Create the user and its roles with etcdctl.",
  argumentCount: 2,
  flags: [
    validityFlag,
    {
      name: "browser",
      kind: "bool",
      preset: "false",
      usage:
        "Issue a certificate for the dashboard and the JSON gateway. It only opens the connection; its holder logs in with a password",
    },
  ],
  run: (session) => withDraft(session, { use: (draft) => issue(session, draft) }),
};

async function issue(session: UtlSession, draft: ClusterDraft): Promise<void> {
  const [, name = ""] = session.args;
  if (!userName.test(name))
    throw refusal(
      `invalid user name ${goQuote(name)}: use up to 64 letters, digits and "_.@:+-", starting with a letter or digit`,
    );

  const folder = `users/${name}`;
  if (draft.record.holders.some((holder) => holder.folder === folder))
    throw refusal(
      `${name} already has a certificate: renew it with "etcdutl cert renew ${draft.shown()} ${folder}", or revoke it`,
    );

  const user: User = {
    kind: "user",
    folder,
    name,
    isBrowser: session.flags.isOn("browser"),
    validityMs: readValidityMs(session),
  };
  await addHolders(draft, [user]);
  draft.commit();

  session.shell.out(user.isBrowser ? browserText(draft, user) : userText(draft, user));
}

function userText(draft: ClusterDraft, { name, folder }: User): string {
  const issued = `Issued a certificate for ${name} in ${draft.shown(folder)}. To use it: . ${draft.shown(`${folder}/env`)}\n`;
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
