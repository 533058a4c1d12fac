/**
 * Log entries in the form that their reader knows. A member of etcd that finds a request in its log which its release does not know
 * ends, and again at every start; and hardly a release knows all of these:
 *
 *   | what the entry says            | 3.4                            | 3.5                    | from 3.6 on                 |
 *   | a member's name, client URLs   | a write to the v2 tree         | a write to the v2 tree | `cluster_member_attr_set`   |
 *   | the version of the cluster     | a write to the v2 tree         | a write to the v2 tree | `cluster_version_set`       |
 *   | any other request of v2        | the request, bare              | the request, bare      | carried                     |
 *   | `auth_status`                  | carried                        | `auth_status`          | `auth_status`               |
 *   | a new password                 | one that nobody knows          | its hash               | its hash                    |
 *
 * Carried: inside a `range`, which has no effect. Members of this make read everything and apply all forms alike, so it does not
 * matter through whose log an entry came: one that a member of 3.7 passes on still has the request of v2 inside.
 *
 * The exception is this server's first release (commit 0d187ec). It skips carried requests and those about auth and downgrades, and would
 * diverge. It is sent the former unwrapped, and the latter not at all.
 */
import {
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  DecodeError,
  membershippb,
  Request,
  wrapInternalRequest,
} from "@etcd-ts/proto";
import { type Entry, EntryType } from "@etcd-ts/raft";
import { compareMinor } from "../lib/compare-minor.ts";
import { recordAttributes, recordClusterVersion } from "../v2/index.ts";
import { clusterRecordOf } from "./cluster-record.ts";
import { carriedData, carry, type LogRequest, readLogRequest } from "./log-request.ts";

/** Tags of `put` to `lease_checkpoint`: nearly every entry begins with one of them, and they have one form. */
const [putTag, leaseCheckpointTag] = [0x22, 0x5a];
const withSeveralForms: ReadonlySet<string | undefined> = new Set<LogRequest["field"]>([
  "v2",
  "clusterMemberAttrSet",
  "clusterVersionSet",
  "authStatus",
  "authUserAdd",
  "authUserChangePassword",
]);
/** Requests that change state, and that the first release skips. */
const skippedByFirstRelease: ReadonlySet<string | undefined> = new Set<LogRequest["field"]>([
  "authEnable",
  "authDisable",
  "authUserAdd",
  "authUserDelete",
  "authUserChangePassword",
  "authUserGrantRole",
  "authUserRevokeRole",
  "authRoleAdd",
  "authRoleDelete",
  "authRoleGrantPermission",
  "authRoleRevokePermission",
  "downgradeInfoSet",
]);
/** As much of a hash as every release takes for a password. */
const passwordCharsMax = 60;

/**
 * The entries as an etcd of this release reads them; `undefined` when that depends on the release and the release is not known. The
 * same array when nothing has to change; else every entry is a new object, because encoders know a run of entries by its first one.
 */
export function entriesForRelease(entries: Entry[], release: string | undefined): Entry[] | undefined {
  return rewriteEntries(entries, (request, data) => {
    if (release === undefined && isSkippedByFirstRelease(request.field)) return undefined;
    if (!withSeveralForms.has(request.field)) return data;
    if (release === undefined) return undefined;
    const isOld = compareMinor(release, "3.6.0") < 0;
    return (isOld ? inOldForm(request, { data, release }) : inNewForm(request, data)) ?? data;
  });
}

/** Returns the entries as this server's first release reads them, like `entriesForRelease`; undefined if it would skip one. */
export function entriesForFirstRelease(entries: Entry[]): Entry[] | undefined {
  return rewriteEntries(entries, ({ field, isCarried }, data) => {
    if (isSkippedByFirstRelease(field)) return undefined;
    return isCarried === true ? carriedData(data) : data;
  });
}

/** Returns whether a request changes state and this server's first release would skip it. */
export function isSkippedByFirstRelease(field: LogRequest["field"]): boolean {
  return skippedByFirstRelease.has(field);
}

/** Replaces the data of each entry that may have several forms by the result of `rewrite`; undefined as soon as one result is. */
function rewriteEntries(
  entries: Entry[],
  rewrite: (request: LogRequest, data: Uint8Array) => Uint8Array | undefined,
): Entry[] | undefined {
  let changed: Entry[] | undefined;
  for (let i = 0; i < entries.length; i++) {
    const { type, data } = entries[i]!;
    const hasOneForm = data.length === 0 || (data[0]! >= putTag && data[0]! <= leaseCheckpointTag);
    if (type !== EntryType.normal || hasOneForm) continue;
    const request = readOrUndefined(data);
    const rewritten = request === undefined ? data : rewrite(request, data);
    if (rewritten === undefined) return undefined;
    if (rewritten === data) continue;
    changed ??= entries.map((entry) => ({ ...entry }));
    changed[i]!.data = rewritten;
  }
  return changed ?? entries;
}

/** Undefined: of no form that this release has heard of; whoever applies it will say so. */
function readOrUndefined(data: Uint8Array): LogRequest | undefined {
  try {
    return readLogRequest(data);
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

type RequestOfV3 = Exclude<LogRequest, { readonly request: Request }>;

/** Rewrites an entry for 3.5 and before; undefined: it is in that form already. */
function inOldForm(
  entry: LogRequest,
  { data, release }: { data: Uint8Array; release: string },
): Uint8Array | undefined {
  if ("request" in entry) return entry.isCarried === true ? Request.encode(entry.request) : undefined;
  const { id, field, raw } = entry;
  if (field === "clusterVersionSet") {
    const { ver } = membershippb.ClusterVersionSetRequest.decode(raw);
    return Request.encode({ ...recordClusterVersion(ver), id });
  }
  if (field === "clusterMemberAttrSet") {
    const { memberId, memberAttributes } = membershippb.ClusterMemberAttrSetRequest.decode(raw);
    const attributes = memberAttributes ?? { name: "", clientUrls: [] };
    return Request.encode({ ...recordAttributes({ id: memberId, ...attributes }), id });
  }
  if (compareMinor(release, "3.5.0") >= 0 || entry.isCarried === true) return undefined;
  return field === "authStatus" ? carry(data, id) : withPassword(entry);
}

/** 3.4 hashes passwords itself, and would take a hash alone for an empty password, with which anybody could log in. */
function withPassword({ id: headerId, username, authRevision, field, raw }: RequestOfV3): Uint8Array | undefined {
  const codec = field === "authUserAdd" ? AuthUserAddRequest : AuthUserChangePasswordRequest;
  const request = codec.decode(raw);
  if (request.password !== "" || request.hashedPassword === "") return undefined;
  const password = request.hashedPassword.slice(0, passwordCharsMax);
  const rewritten = codec.encode({ ...request, password } as AuthUserAddRequest);
  return wrapInternalRequest({ headerId, username, authRevision, field: field!, raw: rewritten });
}

/** Rewrites an entry for 3.6 and later; undefined: it is in that form already. */
function inNewForm(entry: LogRequest, data: Uint8Array): Uint8Array | undefined {
  if (!("request" in entry) || entry.isCarried === true) return undefined;
  const { request, id: headerId } = entry;
  const record = clusterRecordOf(request);
  if (record === undefined) return carry(data, headerId);
  if (record.type === "version") {
    const raw = membershippb.ClusterVersionSetRequest.encode({ ver: record.version });
    return wrapInternalRequest({ headerId, field: "clusterVersionSet", raw });
  }
  const { name, clientUrls } = record.attributes;
  const memberAttributes = { name, clientUrls: [...clientUrls] };
  const raw = membershippb.ClusterMemberAttrSetRequest.encode({ memberId: record.id, memberAttributes });
  return wrapInternalRequest({ headerId, field: "clusterMemberAttrSet", raw });
}
