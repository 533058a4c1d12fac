/** The table of roles and their permissions, with dialogs to edit them. */
import { useState } from "preact/hooks";
import { type Permission, rootRole, type Users } from "../api/index.ts";
import { prefixRange } from "../lib/byte-string.ts";
import { bytesOfShown } from "../lib/shown-text.ts";
import { type Column, Dialog, Table, TextField } from "../ui/index.ts";
import { PermissionList } from "./permission-list.tsx";

/** A role and its permissions. */
export interface RoleRow {
  readonly name: string;
  readonly permissions: readonly Permission[];
}

/** The props of `RolesTable`: the roles to show, and a callback for changes. */
export interface RolesTableOptions {
  readonly users: Users;
  readonly rows: readonly RoleRow[];
  readonly isReadOnly: boolean;
  readonly onChange: () => void;
}

type Prompt = {
  readonly about: "add" | "grant" | "delete" | "revoke";
  readonly role: string;
  readonly permission?: Permission;
};

/** Shows roles, and lets the user add, change and delete them. */
export function RolesTable({ users, rows, isReadOnly, onChange }: RolesTableOptions) {
  const [asking, setPrompt] = useState<Prompt>();
  const revoke = (role: string) => (permission: Permission) => (
    <button
      type="button"
      class="quiet"
      aria-label="Revoke this permission"
      onClick={() => setPrompt({ about: "revoke", role, permission })}
    >
      ✕
    </button>
  );
  const columns: Column<RoleRow>[] = [
    { name: "Role", show: ({ name }) => <bdi>{name}</bdi> },
    {
      name: "Permissions",
      isWide: true,
      show: ({ name, permissions }) =>
        name === rootRole ? (
          "full access"
        ) : (
          <PermissionList permissions={permissions} {...(isReadOnly ? {} : { actions: revoke(name) })} />
        ),
    },
  ];
  const change = ({ name }: RoleRow) => (
    <>
      {name !== rootRole && (
        <button type="button" onClick={() => setPrompt({ about: "grant", role: name })}>
          Grant permission
        </button>
      )}{" "}
      <button type="button" class="danger" onClick={() => setPrompt({ about: "delete", role: name })}>
        Delete
      </button>
    </>
  );
  return (
    <section>
      <div class="toolbar">
        <h2>Roles</h2>
        {!isReadOnly && (
          <button type="button" onClick={() => setPrompt({ about: "add", role: "" })}>
            New role
          </button>
        )}
      </div>
      {rows.length === 0 && <p class="empty">There are no roles.</p>}
      {rows.length > 0 && (
        <Table
          name="Roles"
          columns={isReadOnly ? columns : [...columns, { name: "", show: change }]}
          rows={rows}
          keyOf={({ name }) => name}
        />
      )}
      {asking !== undefined && (
        <RoleDialog users={users} asking={asking} onChange={onChange} onClose={() => setPrompt(undefined)} />
      )}
    </section>
  );
}

interface RoleDialogOptions extends Pick<RolesTableOptions, "users" | "onChange"> {
  readonly asking: Prompt;
  readonly onClose: () => void;
}

function RoleDialog({ users, asking: { about, role, permission }, onChange, onClose }: RoleDialogOptions) {
  const [name, setName] = useState("");
  const [kind, setKind] = useState<Permission["kind"]>("readwrite");
  const [keys, setKeys] = useState("");
  const [isPrefix, setPrefix] = useState(true);
  const submit = async () => {
    const key = bytesOfShown(keys);
    if (about === "add") await users.addRole(name);
    else if (about === "delete") await users.deleteRole(role);
    else if (about === "revoke") await users.revokePermission(role, permission!);
    else await users.grantPermission(role, { kind, ...(isPrefix ? prefixRange(key) : { key, rangeEnd: "" }) });
    onChange();
  };
  const words = {
    add: ["New role", "Create"],
    grant: [`Grant a permission to ${role}`, "Grant"],
    delete: [`Delete the role ${role}?`, "Delete"],
    revoke: [`Revoke a permission from ${role}?`, "Revoke"],
  } as const;
  const [title, action] = words[about];
  return (
    <Dialog
      title={title}
      action={action}
      isDangerous={about === "delete" || about === "revoke"}
      onSubmit={submit}
      onClose={onClose}
    >
      {about === "add" && <TextField label="Name" required value={name} onText={setName} />}
      {about === "delete" && <p>Users with this role lose its permissions.</p>}
      {about === "revoke" && <PermissionList permissions={[permission!]} />}
      {about === "grant" && (
        <>
          <label>
            Access
            <select value={kind} onChange={(event) => setKind(event.currentTarget.value as Permission["kind"])}>
              <option value="read">read</option>
              <option value="write">write</option>
              <option value="readwrite">read and write</option>
            </select>
          </label>
          <TextField label="Key" spellcheck={false} required={!isPrefix} value={keys} onText={setKeys} />
          <label class="check">
            <input
              type="checkbox"
              checked={isPrefix}
              onChange={({ currentTarget }) => setPrefix(currentTarget.checked)}
            />{" "}
            Include all keys with this prefix
          </label>
          {isPrefix && keys === "" && <p class="hint">An empty prefix grants access to all keys.</p>}
        </>
      )}
    </Dialog>
  );
}
