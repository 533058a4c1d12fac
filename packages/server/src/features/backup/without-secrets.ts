/**
 * Removes the secrets from entries before they leave the member: the simple token of a login, which is valid while the
 * cluster runs, and passwords that members older than 3.5 write in plaintext. Replaying the result gives the same
 * stored state.
 */
import {
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  DecodeError,
  etcdserverpb,
  wrapInternalRequest,
} from "@etcd-ts/proto";
import { type Entry, EntryType } from "@etcd-ts/raft";
import type { Passwords } from "../../ports/index.ts";
import { readLogRequest } from "../../state/apply/index.ts";

/**
 * The protobuf tags of `put` and `lease_checkpoint`. An entry whose first tag is between these two, inclusive, has no
 * secrets and is not decoded.
 */
const putTag = 0x22;
const leaseCheckpointTag = 0x5a;

/** Returns the entries without tokens and plaintext passwords. The input entries are not modified. */
export async function withoutSecrets(entries: readonly Entry[], hash: Passwords["hash"]): Promise<Entry[]> {
  const result = [...entries];
  for (let at = 0; at < result.length; at++) {
    const entry = result[at]!;
    const { type, data } = entry;
    if (type !== EntryType.normal || data.length === 0 || (data[0]! >= putTag && data[0]! <= leaseCheckpointTag))
      continue;

    try {
      const cleaned = clean(data, hash);
      if (cleaned !== undefined) result[at] = { ...entry, data: await cleaned };
    } catch (error) {
      // Leave an undecodable entry unchanged. The state machine could not decode it either, and rejected it.
      if (!(error instanceof DecodeError)) throw error;
    }
  }
  return result;
}

function clean(data: Uint8Array, hash: Passwords["hash"]): Promise<Uint8Array> | Uint8Array | undefined {
  const request = readLogRequest(data);
  if ("request" in request) return undefined;

  const { id: headerId, field, username, authRevision } = request;
  if (field === undefined) return undefined;

  const wrap = (raw: Uint8Array) => wrapInternalRequest({ headerId, username, authRevision, field, raw });
  if (field === "authenticate") {
    const { name } = etcdserverpb.InternalAuthenticateRequest.decode(request.raw);
    return wrap(etcdserverpb.InternalAuthenticateRequest.encode({ name, password: "", simpleToken: "" }));
  }

  if (field !== "authUserAdd" && field !== "authUserChangePassword") return undefined;
  const codec = field === "authUserAdd" ? AuthUserAddRequest : AuthUserChangePasswordRequest;
  const user = codec.decode(request.raw);
  if (user.password === "") return undefined;

  const hashing = user.hashedPassword === "" ? hash(user.password).then(btoa) : Promise.resolve(user.hashedPassword);
  return hashing.then((hashedPassword) =>
    wrap(codec.encode({ ...user, password: "", hashedPassword } as AuthUserAddRequest)),
  );
}
