/** Binds a server to an address by the rules of Go's `net.Listen`, and reports the bound address. */

import { once } from "node:events";
import { existsSync, statSync, unlinkSync } from "node:fs";
import { type AddressInfo, connect, type ListenOptions, type Server } from "node:net";
import { dirname } from "node:path";
import { SystemHosts } from "@etcd-ts/wire/node";
import { system } from "../system/system.ts";

/** A host and port, or a Unix socket path. An empty host, `0.0.0.0` and `::` all mean every local address. */
export type ListenAddress = { readonly host: string; readonly port: number } | { readonly path: string };

/**
 * Starts listening. Rejects if the address cannot be bound. A wildcard address accepts both IPv4 and IPv6. A host name
 * binds to its first address, preferring IPv4, so `localhost` is 127.0.0.1, as clients expect.
 */
export async function listenOn(server: Server, where: ListenAddress): Promise<void> {
  if ("path" in where) return listenOnFile(server, where.path);

  const { host, port } = where;
  // An empty host, or any spelling of the unspecified address, is the wildcard.
  if (!/^[0:.]*$/.test(host)) {
    const [first] = await new SystemHosts().addresses(host);
    return listen(server, { host: first!.address, port });
  }

  try {
    await listen(server, { host: "::", port });
  } catch (error) {
    // Any error other than EADDRINUSE and EACCES is taken to mean that the host has no IPv6.
    if (["EADDRINUSE", "EACCES"].includes(codeOf(error))) throw error;
    await listen(server, { host: "0.0.0.0", port });
  }
}

/** Listens on a Unix socket, replacing a stale socket file left by a killed server. */
async function listenOnFile(server: Server, path: string): Promise<void> {
  const pathBytesMax = system.socketPathBytesMax;
  const sizeBytes = Buffer.byteLength(path);
  if (sizeBytes > pathBytesMax)
    throw new Error(`Unix socket path is too long (${sizeBytes} bytes, maximum ${pathBytesMax}): ${path}`);
  if (!existsSync(dirname(path))) throw new Error(`cannot listen on ${path}: the directory does not exist`);

  try {
    await listen(server, { path });
  } catch (error) {
    if (codeOf(error) !== "EADDRINUSE" || !(await isLeftBehind(path))) throw error;
    unlinkSync(path);
    await listen(server, { path });
  }
}

function isLeftBehind(path: string): Promise<boolean> {
  if (statSync(path, { throwIfNoEntry: false })?.isSocket() !== true) return Promise.resolve(false);
  return new Promise((resolve) => {
    const socket = connect({ path });
    socket.once("error", (error) => resolve(codeOf(error) === "ECONNREFUSED"));
    socket.once("connect", () => {
      socket.destroy();
      resolve(false);
    });
  });
}

function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? "";
}

/** Listen backlog, subject to the system limit. Many clients reconnecting at once exceed Node's default of 511. */
const backlog = 4_096;

async function listen(server: Server, where: ListenOptions): Promise<void> {
  await once(server.listen({ ...where, backlog }), "listening");
}

/** Returns the bound address of a server: `host:port`, or the path of a Unix socket. */
export function boundAddress(server: Server): string {
  const bound = server.address() as AddressInfo | string;
  if (typeof bound === "string") return bound;
  return bound.address.includes(":") ? `[${bound.address}]:${bound.port}` : `${bound.address}:${bound.port}`;
}
