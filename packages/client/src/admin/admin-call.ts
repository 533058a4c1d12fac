/** Sends administrative calls: warns about unused options, and makes the responses serializable as JSON. */
import type { MethodInfo } from "@etcd-ts/proto";
import { deeplySerializable } from "../kv/index.ts";
import { type Caller, type CallOptions, callUsage } from "../rpc/index.ts";

/** Map from an RPC's name to the options that it accepts in addition to `CallOptions`. */
const ownOptions: Readonly<Record<string, readonly string[]>> = {
  HashKV: ["revision"],
  MemberAdd: ["isLearner"],
  MemberList: ["isLocal"],
  MemberUpdate: ["peerUrls"],
  RoleGrantPermission: ["type", "target"],
  RoleRevokePermission: ["target"],
  UserAdd: ["password"],
  UserChangePassword: ["password"],
  UserGrantRole: ["role"],
  UserRevokeRole: ["role"],
};

/** Calls a unary method, warns of unused options, and resolves to a response that `JSON.stringify` accepts. */
export type AdminCall = <Request, Response>(
  method: MethodInfo<Request, Response>,
  request: Partial<Request>,
  options?: CallOptions,
) => Promise<Response>;

/** Returns the function that sends administrative calls through a caller. */
export function adminCall(caller: Caller): AdminCall {
  return async (method, request, options?: CallOptions) => {
    const name = method.path.slice(method.path.lastIndexOf("/") + 1);
    caller.warnings.checkUnused(options, callUsage(name, ownOptions[name]));

    return deeplySerializable(await caller.call(method, request, options));
  };
}
