/** The table of routine events. A row says what happens, but not what must survive it: the references decide that. */
import { setTimeout as sleep } from "node:timers/promises";
import { type Day, grants, password, rangeOf, type Setup } from "./day.ts";
import {
  churnQuotaBytes,
  compactAndDefragment,
  dropPackets,
  moveLeader,
  outliveTokens,
  pauseReaders,
  renewCertificate,
  replaceMember,
  restartMembers,
  returnAfterChurn,
  underLoad,
} from "./operations.ts";

type Step = (day: Day) => Promise<unknown>;

/** One row of the table: a configuration, and the steps that happen in it. */
export interface RoutineEvent extends Partial<Setup> {
  readonly steps: readonly Step[];
  readonly isInSample?: true;
  readonly dropsPackets?: true;
}

function auth(method: string, request: object = {}): Step {
  return (day) => day.call(`Auth.${method}`, request);
}

/** The time between two commands of a script. */
const pause: Step = () => sleep(1_000);
const setPasswords = (to: string) => grants.map(({ user }) => auth("UserChangePassword", { name: user, password: to }));
const addUsers = grants.map(({ user }) => auth("UserAdd", { name: user, password }));
const deleteUsers = grants.map(({ user }) => auth("UserDelete", { name: user }));
const grantRoles = grants.map((grant) => auth("UserGrantRole", grant));
const revokeRoles = grants.map(({ user, role }) => auth("UserRevokeRole", { name: user, role }));
const addRole = (name: string): Step[] => [auth("RoleAdd", { name }), (day) => day.grantPermissions(name)];
const deleteRole = auth("RoleDelete", { role: "app" });
const revokeJobs = auth("RoleRevokePermission", { role: "app", ...rangeOf("jobs") });
const grantJobs = auth("RoleGrantPermission", { name: "app", perm: { permType: "Readwrite", ...rangeOf("jobs") } });
const repeatGrants: Step[] = [(day) => day.grantPermissions("app"), ...grantRoles, auth("AuthEnable")];
const changeOtherUser = [
  ...addRole("other"),
  auth("UserAdd", { name: "other", password }),
  auth("UserGrantRole", { user: "other", role: "other" }),
  auth("UserChangePassword", { name: "other", password: "changed" }),
  auth("RoleDelete", { role: "other" }),
  auth("UserDelete", { name: "other" }),
];

/** Renewals are so rare that connections are idle during the loss. */
const lossy = { memberCount: 3, leaseTtlSeconds: 180, dropsPackets: true } as const;
const clientPorts = ({ cluster }: Day) => cluster.members.map(({ ports }) => ports[0]);
const allPorts = ({ cluster }: Day) => cluster.members.flatMap(({ ports }) => ports);
/** Tokens expire between two renewals. */
const expiring = { tokenTtlSeconds: 10, leaseTtlSeconds: 90 };
/** Leases outlast a slow start of the only member that an application uses. */
const restart: RoutineEvent = { memberCount: 3, leaseTtlSeconds: 60, steps: [underLoad(restartMembers)] };
const returning: RoutineEvent = {
  memberCount: 3,
  leaseTtlSeconds: 60,
  flags: [`--quota-backend-bytes=${churnQuotaBytes}`, "--election-timeout=3000"],
  steps: [returnAfterChurn],
};

const table = {
  "packet loss to clients": { ...lossy, isInSample: true, steps: [(day) => dropPackets(day, clientPorts(day))] },
  "packet loss everywhere": { ...lossy, steps: [(day) => dropPackets(day, allPorts(day))] },
  "paused reader for 90 s": { leaseTtlSeconds: 180, steps: [pauseReaders(90)] },
  "paused reader for 50 s": { leaseTtlSeconds: 120, steps: [pauseReaders(50)] },
  "paused reader with an expired token": {
    ...expiring,
    // Otherwise the next token expires at about the time of the first renewal, and npm's etcd3 keeps a lease by chance.
    staysBusy: true,
    isInSample: true,
    steps: [outliveTokens, pauseReaders(5)],
  },
  "expired token": { ...expiring, steps: [outliveTokens] },
  "expired JWT": { auth: "jwt", tokenTtlSeconds: 20, steps: [underLoad(outliveTokens)] },

  "returning member": returning,
  "returning Go member": { ...returning, hasGoMember: true },
  "rolling restart": restart,
  "rolling restart with a Go member": { ...restart, hasGoMember: true },
  "rolling restart with JWTs": { ...restart, auth: "jwt" },
  "rolling restart without authentication": { ...restart, auth: "off" },
  "replaced member": { memberCount: 3, steps: [underLoad(replaceMember)] },
  "moved leader": { memberCount: 3, isInSample: true, steps: [underLoad(moveLeader)] },
  "leadership moved to a Go member": { memberCount: 3, hasGoMember: true, steps: [underLoad(moveLeader)] },
  "compaction and defragmentation": { steps: [underLoad(compactAndDefragment)] },
  "renewed certificate": { steps: [underLoad(renewCertificate)] },

  "same password": { isInSample: true, steps: setPasswords(password) },
  "same grants": { steps: repeatGrants },
  "same password and grants with JWTs": { auth: "jwt", steps: [...setPasswords(password), ...repeatGrants] },
  "another user's changes": { steps: changeOtherUser },
  "another user's changes with JWTs": { auth: "jwt", steps: changeOtherUser },
  "replaced permission": { isInSample: true, steps: [revokeJobs, pause, grantJobs] },
  "regranted role": { steps: [...revokeRoles, pause, ...grantRoles] },
  "recreated role": { steps: [deleteRole, pause, ...addRole("app"), ...grantRoles] },
  "renamed role": { steps: [...addRole("new"), auth("UserGrantRole", { user: "app", role: "new" }), deleteRole] },
  "revoked permission": { steps: [revokeJobs] },
  "changed password": { steps: setPasswords("changed") },
  "recreated user": { steps: [...deleteUsers, ...addUsers, ...grantRoles] },
  "enabled authentication": { auth: "off", steps: [auth("AuthEnable")] },
  "disabled authentication": { steps: [auth("AuthDisable")] },

  "no event": { isInSample: true, steps: [] },
} satisfies Record<string, RoutineEvent>;

/** The name of a row in the table of events. */
export type EventName = keyof typeof table;

/** Every routine event by name. The long ones come first, so that the others run while they wait. */
export const events: ReadonlyMap<EventName, RoutineEvent> = new Map(
  Object.entries(table) as [EventName, RoutineEvent][],
);
