/** Role-based access control (RBAC): users, roles and permissions, and the switch for authentication. */
import { useState } from "preact/hooks";
import { type Permissions, rootRole, Users } from "../api/index.ts";
import { listed } from "../lib/format.ts";
import { Command, Dialog, ErrorNotice, Notice, useApp, useRequest } from "../ui/index.ts";
import { PermissionList } from "./permission-list.tsx";
import { RolesTable } from "./roles-table.tsx";
import { UsersTable } from "./users-table.tsx";

/**
 * Shows the logged-in user's own permissions. With the role root, or without authentication, it also shows all users
 * and roles.
 */
export function UsersView({ authRevision }: { readonly authRevision: number }) {
  const { connection, permissions, userName, isReadOnly } = useApp();
  const users = new Users(connection);
  const asked = useRequest(
    async () => {
      if (!permissions.isUnlimited) return undefined;
      const isEnabled = await users.isEnabled();
      const [names, roles] = await Promise.all([users.users(), users.roles()]);
      const rolesOf = await Promise.all(names.map((name) => users.rolesOf(name)));
      const permissionsOf = await Promise.all(roles.map((role) => users.permissionsOf(role)));
      return {
        isEnabled,
        users: names.map((name, at) => ({ name, roles: rolesOf[at]! })),
        roles: roles.map((name, at) => ({ name, permissions: permissionsOf[at]! })),
      };
    },
    { refreshOn: [permissions, authRevision] },
  );
  const { value, error, again } = asked;
  return (
    <>
      <div class="toolbar">
        <h1>Users and roles</h1>
      </div>
      <ErrorNotice error={error} />
      {userName !== undefined && <Own name={userName} permissions={permissions} />}
      {value !== undefined && permissions.isUnlimited && (
        <>
          <Logins
            // Closes an open dialog, whose button would otherwise come to do the opposite.
            key={value.isEnabled}
            isEnabled={value.isEnabled}
            hasRoot={value.users.some(({ name, roles }) => name === rootRole && roles.includes(rootRole))}
            onChange={again}
          />
          <UsersTable
            users={users}
            isReadOnly={isReadOnly}
            rows={value.users}
            roles={value.roles.map(({ name }) => name)}
            onChange={again}
          />
          <RolesTable users={users} isReadOnly={isReadOnly} rows={value.roles} onChange={again} />
        </>
      )}
    </>
  );
}

function Own({ name, permissions }: { readonly name: string; readonly permissions: Permissions }) {
  const { isUnlimited, roles, granted } = permissions;
  return (
    <section>
      <p>
        Logged in as <b>{name}</b>
        {isUnlimited && ", with full access."}
        {!isUnlimited &&
          (roles.length === 0 ? ", without a role." : `, with the role ${listed(roles)}. Your permissions:`)}
      </p>
      {!isUnlimited && roles.length > 0 && <PermissionList permissions={granted} />}
    </section>
  );
}

interface LoginsOptions {
  readonly isEnabled: boolean;
  readonly hasRoot: boolean;
  readonly onChange: () => void;
}

function Logins({ isEnabled, hasRoot, onChange }: LoginsOptions) {
  const { connection, isReadOnly } = useApp();
  const [isPrompting, setPrompt] = useState(false);
  const users = new Users(connection);
  if (isEnabled && isReadOnly) return null;
  return (
    <Notice state={isEnabled ? "good" : "warn"}>
      <p>
        {isEnabled
          ? "Authentication is enabled: v3 clients must log in."
          : "Authentication is disabled: anyone who can connect has full read and write access."}
      </p>
      {!isEnabled && !hasRoot && (
        <>
          <p>To enable authentication, first create the root user:</p>
          <Command lines={["etcdctl user add root", "etcdctl user grant-role root root"]} />
        </>
      )}
      {!isReadOnly && (isEnabled || hasRoot) && (
        <button type="button" onClick={() => setPrompt(true)}>
          {isEnabled ? "Disable authentication" : "Enable authentication"}
        </button>
      )}
      {isPrompting && (
        <Dialog
          title={isEnabled ? "Disable authentication?" : "Enable authentication?"}
          action={isEnabled ? "Disable authentication" : "Enable authentication"}
          isDangerous
          onSubmit={() => (isEnabled ? users.disable() : users.enable()).then(onChange)}
          onClose={() => setPrompt(false)}
        >
          <p>
            {isEnabled
              ? "Anyone who can connect to a member will be able to read and write every key."
              : "Clients without credentials will be rejected. You will have to log in to this dashboard too."}
          </p>
        </Dialog>
      )}
    </Notice>
  );
}
