/** Turns on v3 authentication in a running cluster. */
import type { Message } from "./etcd-client.ts";
import type { ProcessCluster } from "./process-cluster.ts";

/** Adds users with the role root, and enables authentication. A user without a password needs a certificate. */
export async function sendAuthSetup(
  client: { call(method: string, request: Message): Promise<unknown> },
  users: readonly { readonly name: string; readonly password?: string }[],
): Promise<void> {
  await client.call("Auth.RoleAdd", { name: "root" });
  for (const user of users) {
    await client.call("Auth.UserAdd", { ...user, options: { no_password: user.password === undefined } });
    await client.call("Auth.UserGrantRole", { user: user.name, role: "root" });
  }
  await client.call("Auth.AuthEnable", {});
}

/** Adds the user root, enables authentication, and logs the members' clients in. Returns root's token. */
export async function enableAuth(cluster: ProcessCluster, password: string): Promise<string> {
  const { client } = cluster.members[0]!;
  const root = { name: "root", password };
  await sendAuthSetup(client, [root]);

  const { token } = await client.call("Auth.Authenticate", root);
  cluster.useToken(token);
  return token;
}
