/** Starting a server on an address, by the rules of Go's `net.Listen`, and telling which address it got. */
import { existsSync, statSync, unlinkSync } from "node:fs";
import { type AddressInfo, connect, type ListenOptions, type Server } from "node:net";
import { dirname } from "node:path";
import { SystemHosts } from "./system-hosts.ts";

/** A host and a port, or a socket file. No host, `0.0.0.0` and `::` are every address of this machine. */
export type ListenAddress = { readonly host: string; readonly port: number } | { readonly path: string };

/**
 * Starts listening; rejects when the address cannot be had. On every address, clients of IPv4 and IPv6 are served alike. A name is
 * listened on at its first address, IPv4 before IPv6: `localhost` is 127.0.0.1, where clients look for it.
 */
export async function listenOn(server: Server, where: ListenAddress): Promise<void> {
  if ("path" in where) return listenOnFile(server, where.path);
  const { host, port } = where;
  // No host, and the unspecified address in any spelling, are every address.
  if (!/^[0:.]*$/.test(host)) {
    const [first] = await new SystemHosts().addresses(host);
    return listen(server, { host: first!.address, port });
  }
  try {
    await listen(server, { host: "::", port });
  } catch (error) {
    // Anything else than a port that is taken or forbidden: this machine has no IPv6.
    if (["EADDRINUSE", "EACCES"].includes(codeOf(error))) throw error;
    await listen(server, { host: "0.0.0.0", port });
  }
}

/** Bytes of a path that a socket address has room for; of a longer one the system call would take the first part. */
const pathBytesMax = process.platform === "linux" ? 107 : 103;

/** A file that nobody listens on any more is replaced: the server that made it was killed. */
async function listenOnFile(server: Server, path: string): Promise<void> {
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

/** Connections that wait to be accepted, if the system allows so many. A fleet that comes back at once exceeds the 511 of Node. */
const backlog = 4_096;

function listen(server: Server, where: ListenOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen({ ...where, backlog }, () => {
      server.removeListener("error", reject);
      resolve();
    });
  });
}

/** `host:port` of a listening server, or the path of a local socket. */
export function boundAddress(server: Server): string {
  const bound = server.address() as AddressInfo | string;
  if (typeof bound === "string") return bound;
  return bound.address.includes(":") ? `[${bound.address}]:${bound.port}` : `${bound.address}:${bound.port}`;
}
