/**
 * The Quota service of the proxy. Quota prefixes get the namespace prefix, but rate limits and client statistics apply
 * to the whole cluster.
 */
import { type quotapb, services } from "@etcd-ts/proto";
import { type ForwardParts, translateUnary } from "./forward.ts";
import type { Namespace } from "./namespace.ts";

const { Quota } = services;

/** Serves the methods of the Quota service whose messages contain key prefixes. */
export function serveQuotas(parts: ForwardParts & { readonly namespace: Namespace }): void {
  const { namespace } = parts;
  const outward = <Message extends { readonly prefix: Uint8Array }>(message: Message): Message => ({
    ...message,
    prefix: namespace.nameOf(message.prefix),
  });

  const own = <Message extends { readonly prefix: Uint8Array }>(message: Message): Message => ({
    ...message,
    prefix: namespace.ownKeyOf(message.prefix),
  });

  const ownQuotas = ({ header, quotas }: quotapb.QuotaListResponse): quotapb.QuotaListResponse => ({
    header,
    quotas: quotas.filter(({ prefix }) => namespace.contains(prefix)).map(own),
  });

  translateUnary(parts, {
    method: Quota.Usage,
    outward,
    inward: (usage) => ({ ...usage, total: usage.total && own(usage.total), rows: usage.rows.map(own) }),
  });
  translateUnary(parts, { method: Quota.QuotaSet, outward, inward: ownQuotas });
  translateUnary(parts, { method: Quota.QuotaDelete, outward });
  translateUnary(parts, { method: Quota.QuotaList, inward: ownQuotas });
}
