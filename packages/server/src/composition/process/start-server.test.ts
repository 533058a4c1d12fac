import assert from "node:assert/strict";
import { test } from "node:test";
import { PinoLogger, PromMetrics, parseYaml, RamBackend, RamDisk } from "../../adapters/index.ts";
import { parseConfig } from "../../config/index.ts";
import type { Clock, PeerIdentity } from "../../ports/index.ts";
import { EmbeddedWorld } from "../embedded/start-embedded.ts";
import { startServer } from "./start-server.ts";

const config = () => {
  const parsed = parseConfig({
    argv: [
      "--name=m1",
      "--data-dir=data",
      "--listen-client-urls=http://127.0.0.1:0",
      "--advertise-client-urls=http://m1:2379",
    ],
    env: {},
    readFile: () => assert.fail("no file is named"),
    parseYaml,
    build: { version: "3.7.1", gitSha: "", nodeVersion: "", os: "", arch: "" },
  });
  assert.ok("ok" in parsed && parsed.ok);
  return { ...parsed.config, listenPeerUrls: [] };
};

test("startServer() returns the removal if the member is removed after publishing itself but before serving clients", async () => {
  const { clock: real, random, network, connectionClock } = new EmbeddedWorld();
  let isWaiting = true;
  // A removed member waits briefly before it stops; here that delay is zero.
  const clock: Clock = {
    nowMs: () => real.nowMs(),
    wallMs: () => real.wallMs(),
    endOfTurn: (run) => real.endOfTurn(run),
    isBusy: () => real.isBusy(),
    afterTurn: (run) => real.afterTurn(run),
    setTimer(delayMs, run) {
      if (isWaiting) return real.setTimer(delayMs, run);
      run();
      return { cancel() {} };
    },
  };
  const metrics = new PromMetrics({ process: false });
  const log = new PinoLogger({ level: "error", format: "json", outputs: ["stderr"] });
  let memberId = 0n;
  const peers = {
    client: network.client,
    openNetwork: (self: PeerIdentity) => {
      memberId = self.memberId;
      return network.join(self);
    },
    reaches: () => false,
    stats: undefined,
    // startServer() calls this hook last before it opens the listeners.
    showPages: () => {
      isWaiting = false;
      network.receiverOf(memberId)!.onRemoved();
      isWaiting = true;
    },
    close: async () => {},
  };
  const starting = startServer({
    config: config(),
    ports: { clock, random, disk: new RamDisk(), log, metrics },
    log,
    metrics,
    runtime: "",
    place: {
      peers,
      connectionClock,
      openBackend: () => new RamBackend(undefined),
      walTuning: { segmentSizeBytes: 1e6 },
    },
    onFatal: (error) => assert.fail(error.message),
  });
  assert.deepEqual(await starting, { ending: "removed", peerUrls: [] });
});
