/**
 * Finds free ports for servers that cannot bind port 0. The ports are below the ephemeral ranges of Linux and macOS, so
 * the kernel assigns none of them before a server starts or while it restarts. To reserve port N against other test
 * processes, a process listens on port N + `portCount` until it exits.
 */
import { once } from "node:events";
import { createServer, type Server } from "node:net";

const firstPort = 10_000;
const portCount = 5_000;
/**
 * A port that `freePorts` never returns. The Fetch standard blocks it, so `fetch` and browsers cannot connect to it.
 */
const blockedPort = 10_080;
/** Distance between the first ports that processes with consecutive PIDs try, so that their searches rarely collide. */
const portsOfProcess = 50;
let next = (process.pid * portsOfProcess) % portCount;

/** Finds `count` different free loopback ports; throws if too few are free. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  for (let tried = 0; tried < portCount && ports.length < count; tried++) {
    const port = firstPort + next;
    next = (next + 1) % portCount;
    if (port !== blockedPort && (await take(port))) ports.push(port);
  }
  if (ports.length < count) throw new Error(`no ${count} free ports from ${firstPort} on`);
  return ports;
}

async function take(port: number): Promise<boolean> {
  const mark = await listen(port + portCount);
  if (mark === undefined) return false;

  const listener = await listen(port);
  const unused = listener ?? mark;
  unused.close();
  await once(unused, "close");
  return listener !== undefined;
}

/** Listens on a port without keeping the process alive. Returns undefined if the port is in use. */
async function listen(port: number): Promise<Server | undefined> {
  const server = createServer().listen(port, "127.0.0.1").unref();
  try {
    await once(server, "listening");
    return server;
  } catch {
    return undefined;
  }
}
