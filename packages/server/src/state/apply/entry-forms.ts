/**
 * Converts log entries to the form that the receiving release understands. Go etcd exits on a request type that it does
 * not know, and again at every restart. These requests differ between releases:
 *
 *   | request                        | 3.4                            | 3.5                    | from 3.6 on                 |
 *   | a member's name, client URLs   | a write to the v2 tree         | a write to the v2 tree | `cluster_member_attr_set`   |
 *   | the version of the cluster     | a write to the v2 tree         | a write to the v2 tree | `cluster_version_set`       |
 *   | any other request of v2        | the request, bare              | the request, bare      | carried                     |
 *   | `auth_status`                  | carried                        | `auth_status`          | `auth_status`               |
 *   | a new password                 | an unguessable one             | its hash               | its hash                    |
 *
 * "Carried" means wrapped in a `range` request, which is a no-op. This implementation applies all forms identically, so
 * it does not matter which member replicated an entry: one that etcd 3.7 passes on still contains the v2 request.
 *
 * An extension request (`extension.ts`) has no form for a member that does not advertise its kind, so replication to it
 * pauses there.
 */
import {
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  ExtensionRequest,
  membershippb,
  Request,
  wrapInternalRequest,
} from "@etcd-ts/proto";
import { type Entry, EntryType } from "@etcd-ts/raft";
import { compareMinor } from "../../lib/compare-minor.ts";
import { recordAttributes, recordClusterVersion } from "../v2/index.ts";
import { clusterRecordOf } from "./cluster-record.ts";
import { carry, type LogRequest, tryReadLogRequest } from "./log-request.ts";

/**
 * The first and the last protobuf tag of the fields from `put` to `lease_checkpoint`. Nearly every entry starts with a
 * tag in this range, and needs no conversion.
 */
const putTag = 0x22;
const leaseCheckpointTag = 0x5a;
const withSeveralForms: ReadonlySet<string | undefined> = new Set<LogRequest["field"]>([
  "v2",
  "clusterMemberAttrSet",
  "clusterVersionSet",
  "authStatus",
  "authUserAdd",
  "authUserChangePassword",
]);
/**
 * Maximum number of characters of a password hash that `withPassword` uses as the password. Every release accepts this
 * length.
 */
const passwordCharsMax = 60;

/**
 * Converts entries to the form that the given etcd release reads. Returns `undefined` if the release is unknown,
 * unless all are key or lease requests. Returns the same array if nothing changes. Otherwise every entry is copied,
 * because encoders identify a run of entries by its first object.
 */
export function entriesForRelease(entries: Entry[], release: string | undefined): Entry[] | undefined {
  return rewriteEntries(entries, (request, data) => {
    if (release === undefined) return undefined;
    if (!withSeveralForms.has(request.field)) return data;
    const isOld = compareMinor(release, "3.6.0") < 0;
    return (isOld ? inOldForm(request, { data, release }) : inNewForm(request, data)) ?? data;
  });
}

/**
 * Returns the kind of the first extension request among the entries that is not in `supported`; undefined if there is
 * none.
 */
export function unsupportedExtensionIn(entries: Entry[], supported: readonly string[]): string | undefined {
  let unsupported: string | undefined;
  rewriteEntries(entries, (request, data) => {
    if (request.field !== "extension") return data;
    const { kind } = ExtensionRequest.decode(request.raw);
    if (supported.includes(kind)) return data;
    unsupported = kind;
    return undefined;
  });
  return unsupported;
}

/**
 * Applies `rewrite` to the data of each entry that may need conversion. Returns undefined if `rewrite` returns
 * undefined for any entry.
 */
function rewriteEntries(
  entries: Entry[],
  rewrite: (request: LogRequest, data: Uint8Array) => Uint8Array | undefined,
): Entry[] | undefined {
  let changed: Entry[] | undefined;
  for (let i = 0; i < entries.length; i++) {
    const { type, data } = entries[i]!;
    const hasOneForm = data.length === 0 || (data[0]! >= putTag && data[0]! <= leaseCheckpointTag);
    if (type !== EntryType.normal || hasOneForm) continue;

    const request = tryReadLogRequest(data);
    const rewritten = request === undefined ? data : rewrite(request, data);
    if (rewritten === undefined) return undefined;
    if (rewritten === data) continue;

    changed ??= entries.map((entry) => ({ ...entry }));
    changed[i]!.data = rewritten;
  }
  return changed ?? entries;
}

type RequestOfV3 = Exclude<LogRequest, { readonly request: Request }>;

/** Converts an entry for etcd 3.5 and earlier. Returns undefined if no conversion is needed. */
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

/**
 * Returns the request with a plaintext password that is derived from `hashedPassword`, or undefined if it needs none.
 * etcd 3.4 ignores `hashedPassword`, and would otherwise store an empty password that anyone could use.
 */
function withPassword({ id: headerId, username, authRevision, field, raw }: RequestOfV3): Uint8Array | undefined {
  const codec = field === "authUserAdd" ? AuthUserAddRequest : AuthUserChangePasswordRequest;
  const request = codec.decode(raw);
  if (request.password !== "" || request.hashedPassword === "") return undefined;
  const password = request.hashedPassword.slice(0, passwordCharsMax);
  const rewritten = codec.encode({ ...request, password } as AuthUserAddRequest);
  return wrapInternalRequest({ headerId, username, authRevision, field: field!, raw: rewritten });
}

/** Converts an entry for etcd 3.6 and later. Returns undefined if no conversion is needed. */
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
