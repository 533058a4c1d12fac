import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { connect, type Socket } from "node:net";
import { test } from "node:test";
import { EndpointPool } from "../../features/discovery/index.ts";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock, SeededRandom } from "../../ports/testing/index.ts";
import { ClientListener } from "../http/client-listener.ts";
import { nativeLibrary } from "../system/native-libraries.ts";
import { TcpGateway } from "./tcp-gateway.ts";

const host = "127.0.0.1";
const skip = process.platform !== "linux" && "needs Linux";
const portOf = ({ address }: { address: string }) => Number(address.split(":")[1]);

/** Returns the kernel's SO_KEEPALIVE, TCP_KEEPIDLE, TCP_KEEPINTVL and TCP_KEEPCNT of a socket. */
function keepaliveOf(socket: Socket): number[] {
  const getsockopt = nativeLibrary("koffi").load(null).func("int getsockopt(int, int, int, _Out_ int *, int *)");
  const { fd } = (socket as unknown as { _handle: { fd: number } })._handle;

  const get = (level: number, option: number) => {
    const value = new Int32Array(1);
    assert.equal(getsockopt(fd, level, option, value, Int32Array.of(4)), 0);
    return value[0]!;
  };
  return [get(1, 9), get(6, 4), get(6, 5), get(6, 6)];
}

test("a client listener and both sides of the gateway probe a silent connection for five minutes", {
  skip,
}, async (t) => {
  const parts = { where: { host, port: 0 }, clock: new FakeClock(), log: silentLogger };
  let onHttp1 = () => {};
  const arrived = new Promise<void>((resolve) => {
    onHttp1 = () => resolve();
  });
  const limit = ClientListener.createMetricsLimit(parts);
  const listener = await ClientListener.open({ ...parts, tls: undefined, limit, targets: { onHttp1, onHttp2() {} } });
  t.after(() => listener.close());

  const endpoint = { host, port: portOf(listener), priority: 0, weight: 0 };
  const pool = new EndpointPool([endpoint], { random: new SeededRandom(1) });
  const gateway = await TcpGateway.open({ ...parts, pool, retryDelayMs: 1_000 });
  t.after(() => gateway.close());

  t.mock.timers.enable({ apis: ["setTimeout"] });
  const client = connect({ host, port: portOf(gateway) });
  const sockets: Socket[] = [];
  const record = (message: unknown) => void sockets.push((message as { socket: Socket }).socket);
  const channels = ["net.server.socket", "net.client.socket"];
  for (const channel of channels) subscribe(channel, record);
  t.after(() => {
    for (const channel of channels) unsubscribe(channel, record);
    for (const socket of [client, ...sockets]) socket.destroy();
  });

  client.write("GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n");
  await arrived;
  t.mock.timers.tick(29_000);
  assert.deepEqual(sockets.map(keepaliveOf), Array(3).fill([1, 30, 30, 9]));
});
