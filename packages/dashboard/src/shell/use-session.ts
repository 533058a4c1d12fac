/** Manages the user's login, which lasts while the tab is open, and the user's permissions. */
import { useCallback, useState } from "preact/hooks";
import { keepText, keptText } from "../adapters/index.ts";
import {
  allPermissions,
  type Connection,
  noPermissions,
  type Permissions,
  permissionsOf,
  Users,
} from "../api/index.ts";
import { useRequest } from "../ui/index.ts";

const tokenName = "etcd-token";
const userNameName = "etcd-user";

/** The current login, if any, and the functions that change it. */
export interface Session {
  readonly userName: string | undefined;
  readonly permissions: Permissions;
  /** Logs in and stores the token. Throws if the member rejects the login. */
  readonly logIn: (name: string, password: string) => Promise<void>;
  readonly logOut: () => void;
}

/**
 * Returns the login session of this browser tab, and sets the session's token on the connection. The permissions are
 * loaded again when `authRevision` changes.
 */
export function useSession(connection: Connection, authRevision: number | undefined): Session {
  const [userName, setUserName] = useState(() => {
    connection.authorization = keptText(tokenName, "tab");
    return keptText(userNameName, "tab");
  });
  const begin = useCallback(
    (name: string | undefined, token: string | undefined) => {
      connection.authorization = token;
      keepText(tokenName, token, "tab");
      keepText(userNameName, name, "tab");
      setUserName(name);
    },
    [connection],
  );

  const load = async () => {
    const users = new Users(connection);
    return userName !== undefined && (await users.isEnabled()) ? permissionsOf(users, userName) : allPermissions;
  };
  const { value, error } = useRequest(load, { about: [userName], refreshOn: [authRevision, connection.authorization] });
  // If the permissions cannot be loaded, assume all of them. The member authorizes every request anyway, so the page
  // merely offers too many actions.
  const permissions = value ?? (userName === undefined || error !== undefined ? allPermissions : noPermissions);

  const logIn = useCallback(
    async (name: string, password: string) => begin(name, await new Users(connection).logIn(name, password)),
    [connection, begin],
  );
  const logOut = useCallback(() => begin(undefined, undefined), [begin]);
  return { userName, permissions, logIn, logOut };
}
