/** State that all views share: the connection to the member, and the user's permissions. */
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Connection, Permissions } from "../api/index.ts";

/** The shared state of all views. Its identity changes only when one of its fields does. */
export interface App {
  readonly connection: Connection;
  /** The title of the cluster, or else its ID. It is undefined until the member has reported it. */
  readonly clusterName: string | undefined;
  /** Whether the member refuses changes that come from this page. */
  readonly isReadOnly: boolean;
  /** Whether the member that serves this page responds. */
  readonly isConnected: boolean;
  readonly permissions: Permissions;
  /** Name of the logged-in user. */
  readonly userName: string | undefined;
}

/** Provides the `App` to all nested views. */
export const appContext = createContext<App | undefined>(undefined);

/** Returns the state that all views share. */
export function useApp(): App {
  return useContext(appContext)!;
}
