/** Turns on v3 authentication in a running cluster. */
import type { ProcessCluster } from "./process-cluster.ts";

/** Adds the user root, enables authentication, and logs the members' clients in. Returns root's token. */
export async function enableAuth(cluster: ProcessCluster, password: string): Promise<string> {
  const { client } = cluster.members[0]!;
  const root = { name: "root", password };

  await client.call("Auth.UserAdd", root);
  await client.call("Auth.RoleAdd", { name: "root" });
  await client.call("Auth.UserGrantRole", { user: "root", role: "root" });
  await client.call("Auth.AuthEnable", {});

  const { token } = await client.call("Auth.Authenticate", root);
  cluster.useToken(token);
  return token;
}
