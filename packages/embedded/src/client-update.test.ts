/**
 * Tests `json(schema).update` on an embedded server: which fields it preserves, which it writes, and which updates it
 * rejects.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { StandardSchema } from "@etcd-ts/client";
import fc from "fast-check";
import { EtcdServer } from "./index.ts";

type Job = { id: string; timeout: number; tries: number };

/**
 * A schema function for a job: it drops unknown fields, converts `timeout` from seconds to milliseconds, and defaults
 * `tries` to 0.
 */
const readJob = ({ id, timeout, tries = 0 }: Job): Job => ({ id, timeout: timeout * 1000, tries });
const readJobs = (jobs: Job[]): Job[] => jobs.map(readJob);
const a = { id: "a", timeout: 30, owner: "ann" };
const b = { id: "b", timeout: 40, owner: "bob" };
const refused = { name: "InvalidValueError", message: /without altering other stored data/ };

function schemaOf<Output>(read: (stored: never) => Output): StandardSchema<unknown, Output> {
  return { "~standard": { version: 1, vendor: "test", validate: (value) => ({ value: read(value as never) }) } };
}

async function fixture() {
  const server = await EtcdServer.start();
  const warnings: string[] = [];
  const client = server.client({ onWarning: (message) => warnings.push(message) });

  /**
   * Returns a function that puts `stored`, updates it with `change` through the schema `read`, and resolves to the new
   * value.
   */
  const updater =
    <Output>(stored: unknown, read: (stored: never) => Output) =>
    async (change: (current: Output) => unknown) => {
      await client.json().put("k", stored);
      const result = await client.json(schemaOf(read)).update("k", (current) => change(current!));
      assert.deepEqual((await client.get("k"))?.json(), result);
      return result;
    };

  return { client, warnings, updater, [Symbol.asyncDispose]: () => server.stop() };
}

test("update() keeps the stored form of fields that the schema transforms, drops as unknown, or fills with a default", async () => {
  await using parts = await fixture();
  const update = parts.updater(a, readJob);

  assert.deepEqual(await update((job) => job), a);
  assert.deepEqual(await update((job) => ({ ...job, tries: 1 })), { ...a, tries: 1 });
  assert.deepEqual(await update((job) => Object.assign(job, { id: "c" })), { ...a, id: "c" });
  assert.deepEqual(await update((job) => ({ ...job, id: undefined })), { timeout: 30, owner: "ann" });
  assert.deepEqual(await update((job) => ({ id: "c", timeout: job.timeout / 1000 })), { ...a, id: "c" });
  assert.deepEqual(parts.warnings, []);
});

test("update() stores a changed number as the callback returned it, and warns if the schema converts that field", async () => {
  await using parts = await fixture();

  assert.deepEqual(await parts.updater(a, readJob)((job) => ({ ...job, timeout: 60 })), { ...a, timeout: 60 });
  assert.match(parts.warnings.join(), /changed timeout, which the schema converts/);
});

test("update() preserves the stored form of array elements when the callback filters, reorders, edits or extends the array", async () => {
  await using parts = await fixture();
  const stored = [a, b, { ...a, owner: "twin" }, { ...b, id: "c", tries: 2 }];
  const update = parts.updater(stored, readJobs);
  const indexes = fc.shuffledSubarray([0, 1, 2, 3]);

  await fc.assert(
    fc.asyncProperty(indexes, indexes, async (kept, edited) => {
      const change = (jobs: object[]): unknown[] => {
        for (const index of edited) Object.assign(jobs[index]!, { tries: 7 });
        const added = kept.length === jobs.length ? [{ id: "new", timeout: 1 }] : [];
        return [...added, ...kept.map((index) => jobs[index])];
      };
      assert.deepEqual(await update(change), change(structuredClone(stored)));
    }),
  );
});

test("update() preserves the stored form of array elements that the callback copies or moves to another array", async () => {
  await using parts = await fixture();
  const update = parts.updater([a, b], readJobs);
  const retry = (jobs: object[]) => jobs.map((job) => ({ ...job, tries: 1 }));
  const added = { id: "c", timeout: 1 };

  assert.deepEqual(await update(retry), retry([a, b]));
  assert.deepEqual(await update((jobs) => structuredClone(jobs).reverse()), [b, a]);
  assert.deepEqual(await update((jobs) => [...jobs.slice(1), added]), [b, added]);

  const readQueues = ({ open, done }: { open: Job[]; done: Job[] }) => ({ open: readJobs(open), done: readJobs(done) });
  const updateQueues = parts.updater({ open: [a, b], done: [] }, readQueues);
  assert.deepEqual(await updateQueues(({ open }) => ({ open: [open[1]], done: [open[0]] })), { open: [b], done: [a] });
});

test("update() rejects if the callback returns a modified copy of an array element that cannot be matched to a stored element", async () => {
  await using parts = await fixture();
  const update = parts.updater([a, b], readJobs);

  await assert.rejects(
    update((jobs) => [{ ...jobs[1], tries: 1 }]),
    refused,
  );
  assert.deepEqual((await parts.client.get("k"))?.json(), [a, b]);
});

test("if the schema sorts an array, update() either changes the intended element or rejects", async () => {
  await using parts = await fixture();
  const updateNames = parts.updater(["b", "a"], (names: string[]) => names.toSorted());
  assert.deepEqual(await updateNames((names) => names.slice(1)), ["b"]);

  const update = parts.updater([b, a], (jobs: Job[]) => readJobs(jobs).sort((one, two) => one.timeout - two.timeout));
  await assert.rejects(
    update((jobs) => jobs.slice(1)),
    refused,
  );
  await assert.rejects(
    update((jobs) => jobs.map((job, tries) => ({ ...job, tries }))),
    refused,
  );
});

test("if the schema renames a field, an update can change it by its stored name, but not by its new name", async () => {
  await using parts = await fixture();
  const update = parts.updater({ seconds: 1, other: 1 }, ({ seconds }: { seconds: number }) => ({
    ms: 1000 * seconds,
  }));

  assert.deepEqual(await update(({ ms }) => ({ seconds: ms / 1000 + 1 })), { seconds: 2, other: 1 });
  await assert.rejects(
    update(() => ({ ms: 5 })),
    refused,
  );
});

test("update() keeps the stored form of fields that the schema converts to dates, sets and bigints", async () => {
  await using parts = await fixture();
  const stored = { at: "2020-01-01", tags: ["x"], id: "7" };
  const read = ({ at, tags, id }: typeof stored) => ({ at: new Date(at), tags: new Set(tags), id: BigInt(id) });
  const update = parts.updater(stored, read);

  assert.deepEqual(await update((value) => ({ ...value, n: 1 })), { ...stored, n: 1 });
  await assert.rejects(
    update((value) => ({ ...value, tags: value.tags.add("y") })),
    TypeError,
  );
  await assert.rejects(
    update((value) => ({ ...value, id: "x" })),
    { name: "InvalidValueError" },
  );
});

test("update() stores a schema default that differs on each read, such as a generated ID", async () => {
  await using parts = await fixture();
  let count = 0;
  const update = parts.updater({}, ({ id = ++count }: { id?: number }) => ({ id }));

  assert.deepEqual(await update((value) => value), { id: 1 });
});

test("without a schema, an update stores the callback's result, and preserves the exact text of unchanged numbers", async () => {
  await using parts = await fixture();
  const { client } = parts;

  await fc.assert(
    fc.asyncProperty(fc.json(), fc.json(), async (before, after) => {
      await client.put("k", `{ "id": 9007199254740993, "__proto__": 1.0, "data" : ${before} }`);
      await client.json<object>().update("k", (value) => ({ ...value, data: JSON.parse(after) }));

      const { value } = (await client.get("k"))!;
      assert.match(value, /^\{"id":9007199254740993,"__proto__":1\.0,/);
      assert.deepEqual(JSON.parse(value).data, JSON.parse(after));
    }),
  );
});

test("update() attaches the key to the lease in its lease option", async () => {
  await using parts = await fixture();
  const { client } = parts;

  for (const lease of [await client.lease(600), await client.lease(600)]) {
    await client.json().update("k", () => 1, { lease });
    assert.equal((await client.get("k"))?.lease, lease.id);
  }
});
