/**
 * The Lock and Election services of the proxy. Lock names, election names and their keys are store keys, so they get
 * the namespace prefix.
 */
import { services, type v3electionpb } from "@etcd-ts/proto";
import { type ForwardParts, translateStream, translateUnary } from "./forward.ts";
import type { Namespace } from "./namespace.ts";

const { Lock, Election } = services;

/** Serves every method of the Lock and Election services. */
export function serveLocks(parts: ForwardParts & { readonly namespace: Namespace }): void {
  const { namespace } = parts;
  const named = <Request extends { readonly name: Uint8Array }>(request: Request): Request => ({
    ...request,
    name: namespace.nameOf(request.name),
  });

  const keyed = <Request extends { readonly key: Uint8Array }>(request: Request): Request => ({
    ...request,
    key: namespace.keyOf(request.key),
  });

  const led = <Request extends v3electionpb.ResignRequest>(request: Request): Request => ({
    ...request,
    leader: request.leader && named(keyed(request.leader)),
  });

  const ownLeader = ({ header, kv }: v3electionpb.LeaderResponse): v3electionpb.LeaderResponse => ({
    header,
    kv: kv && namespace.ownPairOf(kv),
  });

  translateUnary(parts, {
    method: Lock.Lock,
    outward: named,
    inward: ({ header, key }) => ({ header, key: namespace.ownKeyOf(key) }),
  });
  translateUnary(parts, { method: Lock.Unlock, outward: keyed });
  translateUnary(parts, {
    method: Election.Campaign,
    outward: named,
    inward: ({ header, leader }) => ({
      header,
      leader: leader && { ...leader, name: namespace.ownKeyOf(leader.name), key: namespace.ownKeyOf(leader.key) },
    }),
  });
  translateUnary(parts, { method: Election.Proclaim, outward: led });
  translateUnary(parts, { method: Election.Resign, outward: led });
  translateUnary(parts, { method: Election.Leader, outward: named, inward: ownLeader });
  translateStream(parts, { method: Election.Observe, outward: named, inward: ownLeader });
}
