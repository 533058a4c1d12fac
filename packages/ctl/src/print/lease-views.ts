/**
 * Output formats of lease responses. Except for a revocation, the JSON format puts the header's fields at the same
 * level as the lease's, and the field names differ between responses.
 */
import { encodeBase64 } from "@etcd-ts/data";
import {
  type LeaseGrantResponse,
  type LeaseKeepAliveResponse,
  type LeaseLeasesResponse,
  type LeaseRevokeResponse,
  LeaseRevokeResponse as LeaseRevokeType,
  type LeaseTimeToLiveResponse,
  ResponseHeader,
} from "@etcd-ts/proto";
import type { Piece } from "../ports/index.ts";
import { goQuote, textOf } from "../text/index.ts";
import { membersOf, messageJson } from "./message-json.ts";
import { headerFields, leaseName, type MessageForms, type Style, type View } from "./view.ts";

/**
 * Returns the JSON format, with the lease's fields after the header's, and the protobuf format, which has only the
 * header.
 */
function leaseForms(header: ResponseHeader | undefined, own: readonly string[]): MessageForms {
  const known = header ?? ResponseHeader.create();
  return {
    json: () => `{${[...membersOf(ResponseHeader, known), ...own].join(",")}}`,
    protobuf: () => ResponseHeader.encode(known),
  };
}

function idField(id: bigint, { isHex }: Style): string {
  return `"ID" : ${isHex ? leaseName(id) : id}\n`;
}

/** Shows a lease that was granted. */
export function grantView({ header, id, ttl, error }: LeaseGrantResponse): View {
  return {
    ...leaseForms(header, [`"ID":${id}`, `"TTL":${ttl}`, `"Error":${JSON.stringify(error)}`]),
    simple: () => [`lease ${leaseName(id)} granted with TTL(${ttl}s)\n`],
    fields: (style) => [`${headerFields(header, style)}${idField(id, style)}"TTL" : ${ttl}\n`],
  };
}

/** Shows that a lease was revoked. */
export function revokeView(id: bigint, response: LeaseRevokeResponse): View {
  return {
    json: () => messageJson(LeaseRevokeType, response),
    simple: () => [`lease ${leaseName(id)} revoked\n`],
    fields: (style) => [headerFields(response.header, style)],
  };
}

/** Shows that a lease was renewed. */
export function keepAliveView({ header, id, ttl }: LeaseKeepAliveResponse): View {
  return {
    ...leaseForms(header, [`"ID":${id}`, `"TTL":${ttl}`]),
    simple: () => [`lease ${leaseName(id)} keepalived with TTL(${ttl})\n`],
    fields: (style) => [`${headerFields(header, style)}${idField(id, style)}"TTL" : ${ttl}\n`],
  };
}

/** Shows a lease's remaining TTL and, optionally, its keys. */
export function timeToLiveView(response: LeaseTimeToLiveResponse, withKeys: boolean): View {
  const { header, id, ttl, grantedTtl, keys } = response;
  const list = keys.length === 0 ? "null" : `[${keys.map((key) => `"${encodeBase64(key)}"`).join(",")}]`;
  return {
    ...leaseForms(header, [`"id":${id}`, `"ttl":${ttl}`, `"granted-ttl":${grantedTtl}`, `"keys":${list}`]),
    simple() {
      if (grantedTtl === 0 && ttl === -1) return [`lease ${leaseName(id)} already expired\n`];
      const attached = withKeys ? `, attached keys([${keys.map(textOf).join(" ")}])` : "";
      return [`lease ${leaseName(id)} granted with TTL(${grantedTtl}s), remaining(${ttl}s)${attached}\n`];
    },
    *fields(style): Generator<Piece> {
      yield `${headerFields(header, style)}${idField(id, style)}"TTL" : ${ttl}\n"GrantedTTL" : ${grantedTtl}\n`;
      for (const key of keys) yield `"Key" : ${goQuote(key)}\n`;
    },
  };
}

/** Lists the ids of all leases. */
export function leasesView({ header, leases }: LeaseLeasesResponse): View {
  return {
    ...leaseForms(header, [`"leases":[${leases.map(({ id }) => `{"id":${id}}`).join(",")}]`]),
    simple: () => [`found ${leases.length} leases\n`, ...leases.map(({ id }) => `${leaseName(id)}\n`)],
    fields: (style) => [headerFields(header, style), ...leases.map(({ id }) => idField(id, style))],
  };
}
