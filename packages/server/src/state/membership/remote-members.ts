/**
 * Encodes and decodes the member list that members send to each other (`/members` on the peer port), and finds a
 * joining member in that list. The member is found by its peer URLs, because it does not know its ID yet.
 */
import { decodeText, encodeText } from "@etcd-ts/proto";
import { isObject, parseJson } from "../../lib/parse-json.ts";
import { formatId, parseId } from "./ids.ts";
import type { InitialCluster } from "./initial-cluster.ts";
import { decodeMember, encodeMember, type ReadonlyMember } from "./member-json.ts";
import type { ResolvedUrls } from "./resolved-urls.ts";
import { compareText, type Parsed } from "./urls.ts";

/** Encodes a member list as the same JSON that Go etcd writes. */
export function encodeMembers(members: readonly ReadonlyMember[]): string {
  return `[${members.map((member) => decodeText(encodeMember(member))).join(",")}]`;
}

/** Reads a list of members from JSON. */
export function decodeMembers(text: string): Parsed<ReadonlyMember[]> {
  const objects = parseObjects(text);
  if (objects === undefined) return { ok: false, error: "not a list of members" };

  const members: ReadonlyMember[] = [];
  for (const { id, ...fields } of objects) {
    if (typeof id !== "string") return { ok: false, error: "a member without an id" };
    const member = decodeMember(encodeText(JSON.stringify(fields)), BigInt(id));
    if (!member.ok) return member;
    members.push(member.value);
  }

  return { ok: true, value: members };
}

/**
 * The cluster that this member's own configuration describes, which `findSelf` compares with the actual member list.
 */
export interface OwnView {
  /** The cluster that `--initial-cluster` describes. */
  readonly cluster: InitialCluster;
  readonly name: string;
  /** The addresses after DNS resolution, if they were resolved. */
  readonly resolved?: ResolvedUrls | undefined;
}

/**
 * Finds this member in the member list of a running cluster, by the peer URLs that `--initial-cluster` gives for it.
 * That flag and the list must have the same members; otherwise one of them is wrong, and an error is returned.
 */
export function findSelf(members: readonly ReadonlyMember[], view: OwnView): Parsed<ReadonlyMember> {
  const problem = (text: string) => ({ ok: false, error: `error validating peerURLs: ${text}` }) as const;
  const { cluster, name, resolved } = view;
  if (cluster.size !== members.length) return problem("member count is unequal");

  const byUrls = new Map<string, string>();
  for (const [own, urls] of cluster) {
    const texts = urls.map(({ text }) => text);
    byUrls.set(meaningOf(texts, resolved), own);
  }

  let self: ReadonlyMember | undefined;
  for (const member of members) {
    const meaning = meaningOf(member.peerUrls, resolved);
    const match = byUrls.get(meaning);

    // Use each entry of `--initial-cluster` only once, so that two members with the same URLs cannot both match it.
    byUrls.delete(meaning);

    if (match === undefined) {
      const failure = resolved?.failure === undefined ? "" : `, last resolver error (${resolved.failure})`;
      const shown = `${formatId(member.id)}, [${member.peerUrls.join(" ")}]`;
      return problem(`PeerURLs: no match found for existing member (${shown})${failure}`);
    }

    if (match === name) self = member;
  }

  return { ok: true, value: self! };
}

/** Reads the cluster ID from another member's response headers. */
export function clusterIdOf(headers: Readonly<Record<string, string | undefined>>): bigint | undefined {
  return parseId(headers["x-etcd-cluster-id"] ?? "");
}

function meaningOf(urls: readonly string[], resolved: ResolvedUrls | undefined): string {
  const meanings = urls.map((url) => resolved?.byText.get(url) ?? url);
  return meanings.sort(compareText).join(",");
}

/** Parses JSON with IDs as strings, because numbers up to 2^64-1 exceed the precision of `JSON.parse`. */
function parseObjects(text: string): Record<string, unknown>[] | undefined {
  const value = parseJson(text.replace(/"id":\s*(\d{1,20})/g, '"id":"$1"'));
  return Array.isArray(value) && value.every(isObject) ? value : undefined;
}
