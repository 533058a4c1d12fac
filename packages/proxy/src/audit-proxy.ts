/**
 * The Audit service of the proxy. Each member has its own audit log, and a client of the proxy may neither know nor
 * reach the members, so the proxy searches the logs of all members.
 */
import { type inspectpb, services } from "@etcd-ts/proto";
import { type ForwardParts, optionsOf, serveUnary, statusOf } from "./forward.ts";
import type { Namespace } from "./namespace.ts";

const { Audit, Cluster, Maintenance } = services;
/**
 * Timeout of the Status request sent before searching a member, so that an unreachable member cannot use up the
 * search's timeout.
 */
const probeTimeoutMs = 5_000;

/** Serves FindChanges for the whole cluster, with the caller's token. */
export function serveAudit({
  server,
  identities,
  clock,
  namespace,
}: ForwardParts & { readonly namespace: Namespace }): void {
  serveUnary(server, Audit.FindChanges, async ({ key, revisions }, call) => {
    const { client } = identities.of(call.metadata);
    const request = { key: namespace.keyOf(key), revisions };
    const options = optionsOf(call, clock);
    const first = await client.call(Audit.FindChanges, request, options);
    if (first.coversCluster) return first;

    const { members } = await client.call(Cluster.MemberList, {}, options);
    const ask = async (endpoint: string) => {
      await client.call(Maintenance.Status, {}, { ...options, endpoint, timeoutMs: probeTimeoutMs });
      return client.call(Audit.FindChanges, request, { ...options, endpoint });
    };

    const found: inspectpb.AuditedChange[][] = [];
    const warnings: string[] = [];
    const searches = members.map(async ({ id, name, clientUrls: [endpoint] }) => {
      if (endpoint === undefined && id !== first.memberId) return;
      try {
        const { searched, changes } = id === first.memberId ? first : await ask(endpoint!);
        if (searched) found.push(changes);
        else if (members.length > 1) warnings.push(`member ${name} does not write an audit log to a file`);
      } catch (error) {
        warnings.push(`failed to search the audit log of member ${name} (${statusOf(error).message})`);
      }
    });
    await Promise.all(searches);
    return { ...first, searched: found.length > 0, changes: found.flat(), coversCluster: true, warnings };
  });
}
