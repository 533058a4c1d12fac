/** The table of users and their roles, with dialogs to edit them. */
import { useState } from "preact/hooks";
import type { Users } from "../api/index.ts";
import { explain } from "../api/index.ts";
import { type Column, Dialog, Table, TextField } from "../ui/index.ts";

/** A user with the names of their roles. */
export interface UserRow {
  readonly name: string;
  readonly roles: readonly string[];
}

/** The props of `UsersTable`: the users to show, the roles to choose from, and a callback for changes. */
export interface UsersTableOptions {
  readonly users: Users;
  readonly rows: readonly UserRow[];
  readonly roles: readonly string[];
  readonly isReadOnly: boolean;
  readonly onChange: () => void;
}

type Prompt = { readonly about: "add" | "password" | "delete"; readonly name: string };

/** Shows the table of users, with controls to add, change and delete them. */
export function UsersTable({ users, rows, roles, isReadOnly, onChange }: UsersTableOptions) {
  const [asking, setPrompt] = useState<Prompt>();
  const columns: Column<UserRow>[] = [
    { name: "User", show: ({ name }) => <bdi>{name}</bdi> },
    {
      name: "Roles",
      isWide: true,
      show: (row) => <Roles row={row} roles={roles} users={users} isReadOnly={isReadOnly} onChange={onChange} />,
    },
  ];
  const change = ({ name }: UserRow) => (
    <>
      <button type="button" onClick={() => setPrompt({ about: "password", name })}>
        Change password
      </button>{" "}
      <button type="button" class="danger" onClick={() => setPrompt({ about: "delete", name })}>
        Delete
      </button>
    </>
  );
  return (
    <section>
      <div class="toolbar">
        <h2>Users</h2>
        {!isReadOnly && (
          <button type="button" onClick={() => setPrompt({ about: "add", name: "" })}>
            New user
          </button>
        )}
      </div>
      {rows.length === 0 && <p class="empty">There are no users.</p>}
      {rows.length > 0 && (
        <Table
          name="Users"
          columns={isReadOnly ? columns : [...columns, { name: "", show: change }]}
          rows={rows}
          keyOf={({ name }) => name}
        />
      )}
      {asking !== undefined && (
        <UserDialog users={users} asking={asking} onChange={onChange} onClose={() => setPrompt(undefined)} />
      )}
    </section>
  );
}

interface UserDialogOptions extends Pick<UsersTableOptions, "users" | "onChange"> {
  readonly asking: Prompt;
  readonly onClose: () => void;
}

function UserDialog({ users, asking: { about, name: known }, onChange, onClose }: UserDialogOptions) {
  const [name, setName] = useState(known);
  const [password, setPassword] = useState("");
  const words = {
    add: ["New user", "Create"],
    password: [`Change the password of ${known}`, "Change"],
    delete: [`Delete the user ${known}?`, "Delete"],
  } as const;
  const submit = async () => {
    if (about === "add") await users.addUser(name, password);
    else if (about === "password") await users.changePassword(name, password);
    else await users.deleteUser(name);
    onChange();
  };
  const [title, action] = words[about];
  return (
    <Dialog title={title} action={action} isDangerous={about === "delete"} onSubmit={submit} onClose={onClose}>
      {about === "add" && <TextField label="Name" required autocomplete="off" value={name} onText={setName} />}
      {about === "delete" ? (
        <p>This also invalidates the user's tokens.</p>
      ) : (
        <TextField
          label="Password"
          type="password"
          required
          autocomplete="new-password"
          value={password}
          onText={setPassword}
        />
      )}
    </Dialog>
  );
}

function Roles({
  row,
  roles,
  users,
  isReadOnly,
  onChange,
}: Omit<UsersTableOptions, "rows"> & { readonly row: UserRow }) {
  const [error, setError] = useState<unknown>();
  const run = (change: Promise<void>) => {
    setError(undefined);
    change.then(onChange, setError);
  };
  const others = roles.filter((role) => !row.roles.includes(role));
  return (
    <span class="roles">
      {row.roles.map((role) => (
        <span key={role} class="role">
          <bdi>{role}</bdi>
          {!isReadOnly && (
            <button
              type="button"
              class="quiet"
              aria-label={`Revoke the role ${role} from ${row.name}`}
              onClick={() => run(users.revokeRole(row.name, role))}
            >
              ✕
            </button>
          )}
        </span>
      ))}
      {row.roles.length === 0 && isReadOnly && <span class="hint">none</span>}
      {!isReadOnly && others.length > 0 && (
        <select
          aria-label={`Grant a role to ${row.name}`}
          value=""
          onChange={({ currentTarget: { value } }) => run(users.grantRole(row.name, value))}
        >
          <option value="">Grant a role …</option>
          {others.map((role) => (
            <option key={role}>{role}</option>
          ))}
        </select>
      )}
      {error !== undefined && <span role="alert">{explain(error)}</span>}
    </span>
  );
}
