/** Empties a server through its API, so that scenarios can run on it in any order. */
import type { Connection } from "./connection.ts";
import { type Message, methodOf } from "./schema.ts";
import type { Header } from "./variables.ts";

/** The passwords that a scenario may leave the root user with. */
const rootPasswords = ["rootpw", "rootpw2", ""];
const allKeys = { key: Buffer.of(0), range_end: Buffer.of(0) };

/**
 * Removes authentication, alarms, leases, other members, keys and history from the server. Returns the header of the
 * response with the last revision. Throws if the store cannot be emptied.
 */
export async function reset(connection: Connection): Promise<Header> {
  const attempt = (rpc: string, request: Message) => connection.call(methodOf(rpc), request);
  const call = async (rpc: string, request: Message = {}): Promise<Message> => {
    const outcome = await attempt(rpc, request);
    if ("error" in outcome) throw new Error(`cannot reset the server: ${rpc}: ${outcome.error.details}`);
    return outcome.value;
  };
  const list = async <Item = Message>(rpc: string, field: string) => (await call(rpc))[field] as Item[];

  const probe = { ...allKeys, limit: 1 };
  if ("error" in (await attempt("KV.Range", probe))) await disableAuth(connection);
  const self = (await call("KV.Range", probe))["header"] as Header;

  for (const alarm of await list("Maintenance.Alarm", "alarms"))
    await call("Maintenance.Alarm", { ...alarm, action: "DEACTIVATE" });
  for (const name of await list<string>("Auth.UserList", "users")) await call("Auth.UserDelete", { name });
  for (const role of await list<string>("Auth.RoleList", "roles")) await call("Auth.RoleDelete", { role });
  // Ignore errors, because a lease may expire between being listed and being revoked.
  for (const lease of await list("Lease.LeaseLeases", "leases")) await attempt("Lease.LeaseRevoke", lease);
  for (const { ID } of await list<{ ID: string }>("Cluster.MemberList", "members")) {
    if (ID !== self.member_id) await call("Cluster.MemberRemove", { ID });
  }

  // Put and delete one key, so that the last revision holds the same event, regardless of which keys the previous
  // scenario left.
  await call("KV.DeleteRange", allKeys);
  await call("KV.Put", { key: Buffer.from("\0reset"), value: Buffer.from("x") });
  const header = (await call("KV.DeleteRange", allKeys))["header"] as Header;
  await call("KV.Compact", { revision: header.revision, physical: true });
  return header;
}

async function disableAuth(connection: Connection): Promise<void> {
  for (const password of rootPasswords) {
    const login = await connection.call(methodOf("Auth.Authenticate"), { name: "root", password });
    if ("error" in login) continue;

    await connection.call(methodOf("Auth.AuthDisable"), {}, { metadata: { token: String(login.value["token"]) } });
    return;
  }
}
