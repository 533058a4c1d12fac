import assert from "node:assert/strict";
import { test } from "node:test";
import { BareHost, put } from "../testing/index.ts";

test("a single member does not fsync its puts on the event loop, where a hung disk would make it unresponsive", async () => {
  const host = new BareHost();
  const { disk } = host;
  let blockingSyncs = 0;

  const open = disk.open.bind(disk);
  disk.open = async (...args) => {
    const file = await open(...args);
    const datasyncNow = file.datasyncNow.bind(file);
    file.datasyncNow = () => {
      blockingSyncs++;
      datasyncNow();
    };
    return file;
  };

  const member = await host.start({ walTuning: { syncMode: "adaptive" } });
  blockingSyncs = 0;
  for (let count = 0; count < 20; count++) await put(host, member, `key${count}`);

  assert.equal(blockingSyncs, 0);
});
