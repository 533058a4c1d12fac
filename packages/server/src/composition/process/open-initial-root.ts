/** Prepares the root user of a new cluster from the configuration. */
import { encodeText } from "@etcd-ts/proto";
import { passwordBytesMax, readPasswordFile } from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import type { InitialRoot } from "../../features/initial-auth/index.ts";
import { memberPaths } from "../../member/index.ts";
import type { Disk, Passwords } from "../../ports/index.ts";

/**
 * Returns the root user that the flags describe, if any. On a member's first start, it rejects at once if the password
 * file is unusable. Later, the file is read only if the cluster is still new, so it may be deleted after the bootstrap.
 */
export async function openInitialRoot(
  config: ServerConfig,
  { disk, passwords }: { readonly disk: Disk; readonly passwords: Passwords },
): Promise<InitialRoot | undefined> {
  if (config.initialRoot === undefined) return undefined;
  const { passwordFile, password: given } = config.initialRoot;
  if (given !== undefined) return { hashPassword: async () => passwords.hash(checked(given())) };
  if (passwordFile === undefined) return {};

  const read = () =>
    readPasswordFile(passwordFile).catch((error: Error) => {
      throw new Error(`cannot use --initial-root-password-file ${passwordFile}: ${error.message}`);
    });
  const { wal, store } = memberPaths(config);
  const isFirstStart = (await disk.stat(wal)) === undefined && (await disk.stat(store)) === undefined;
  const password = isFirstStart ? await read() : undefined;
  return { hashPassword: async () => passwords.hash(password ?? (await read())) };
}

function checked(password: string): string {
  if (password !== "" && encodeText(password).length <= passwordBytesMax) return password;
  throw new Error(
    `the password in ETCD_ROOT_PASSWORD or the chart's rootPasswordSecret must have 1 to ${passwordBytesMax} bytes`,
  );
}
