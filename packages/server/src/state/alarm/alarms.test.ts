import assert from "node:assert/strict";
import { test } from "node:test";
import { AlarmType } from "@etcd-ts/proto";
import fc from "fast-check";
import { buckets } from "../../ports/index.ts";
import { RecordedMetrics } from "../../ports/testing/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { Alarms } from "./alarms.ts";

test("the alarm metric is 1 while an alarm is raised, also after a restart, and 0 once the alarm is cleared", () => {
  const backend = new MemoryBackend();
  const metrics = new RecordedMetrics();
  const shown = (from: RecordedMetrics) =>
    from.value("etcd_debugging_server_alarms", { server_id: "1f", alarm_type: "NOSPACE" });
  const alarms = new Alarms({ backend, metrics });
  assert.equal(shown(metrics), undefined);
  alarms.activate(0x1fn, AlarmType.NOSPACE);
  assert.equal(shown(metrics), 1);
  const afterRestart = new RecordedMetrics();
  new Alarms({ backend, metrics: afterRestart });
  assert.equal(shown(afterRestart), 1);
  alarms.deactivate(0x1fn, AlarmType.NOSPACE);
  assert.equal(shown(metrics), 0);
});

test("an alarm is stored as in etcd, with the encoded AlarmMember message as the key and an empty value", () => {
  const backend = new MemoryBackend();
  new Alarms({ backend, metrics: new RecordedMetrics() }).activate(1n, AlarmType.NOSPACE);
  const [entry] = backend.slice(buckets.alarm, { start: new Uint8Array(0), limit: 10 });
  assert.deepEqual([...entry!.key], [8, 1, 16, 1]);
  assert.equal(entry!.value.length, 0);
});

test("the alarm type NONE cannot be raised or cleared, and get(NONE) lists alarms of every type", () => {
  const alarms = new Alarms({ backend: new MemoryBackend(), metrics: new RecordedMetrics() });
  assert.equal(alarms.activate(1n, AlarmType.NONE), undefined);
  assert.equal(alarms.deactivate(1n, AlarmType.NONE), undefined);
  alarms.activate(2n, AlarmType.CORRUPT);
  alarms.activate(2n ** 63n, AlarmType.NOSPACE);
  assert.deepEqual(alarms.get(AlarmType.NONE), [
    { memberId: 2n ** 63n, alarm: AlarmType.NOSPACE },
    { memberId: 2n, alarm: AlarmType.CORRUPT },
  ]);
  assert.deepEqual(alarms.get(AlarmType.CORRUPT), [{ memberId: 2n, alarm: AlarmType.CORRUPT }]);
});

test("get() lists the alarms of one type in the order in which they were raised", () => {
  const alarms = new Alarms({ backend: new MemoryBackend(), metrics: new RecordedMetrics() });
  alarms.activate(900n, AlarmType.NOSPACE);
  alarms.activate(77n, AlarmType.NOSPACE);
  assert.deepEqual(
    alarms.get(AlarmType.NONE).map(({ memberId }) => memberId),
    [900n, 77n],
  );
});

test("raising and clearing alarms is idempotent, matches a Set model, and survives a restart", () => {
  const step = fc.record({
    raise: fc.boolean(),
    memberId: fc.bigInt({ min: 0n, max: 3n }),
    alarm: fc.constantFrom(AlarmType.NOSPACE, AlarmType.CORRUPT),
  });
  fc.assert(
    fc.property(fc.array(step), (steps) => {
      const backend = new MemoryBackend();
      const alarms = new Alarms({ backend, metrics: new RecordedMetrics() });
      const model = new Set<string>();
      for (const { raise, memberId, alarm } of steps) {
        const key = `${alarm} ${memberId}`;
        const was = model.has(key);
        if (raise) assert.deepEqual(alarms.activate(memberId, alarm), { memberId, alarm });
        else assert.equal(alarms.deactivate(memberId, alarm) !== undefined, was);
        if (raise) model.add(key);
        else model.delete(key);
      }
      for (const state of [alarms, new Alarms({ backend, metrics: new RecordedMetrics() })]) {
        assert.deepEqual(
          state
            .get(AlarmType.NONE)
            .map(({ memberId, alarm }) => `${alarm} ${memberId}`)
            .sort(),
          [...model].sort(),
        );
        for (const kind of [AlarmType.NOSPACE, AlarmType.CORRUPT])
          assert.equal(
            state.isActive(kind),
            [...model].some((key) => key.startsWith(`${kind} `)),
          );
      }
    }),
  );
});
