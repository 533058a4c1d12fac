import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { type Child, sliceLength } from "./child-list.ts";
import { KeyTree, type LoadChildren } from "./key-tree.ts";

/** Returns the direct children of a prefix with their key counts, computed by scanning every key. */
function naiveChildren(keys: readonly string[], prefix: string): Child[] {
  const counts = new Map<string, number>();
  for (const key of keys) {
    if (!key.startsWith(prefix)) continue;
    const end = key.indexOf("/", prefix.length);
    const name = end < 0 ? key.slice(prefix.length) : key.slice(prefix.length, end + 1);
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  return [...counts].map(([name, count]) => ({ name, count, isFolder: name.endsWith("/") }));
}

/** Returns a fake member that lists names after a given name, or from an offset. */
function memberWith(keys: readonly string[]): { readonly load: LoadChildren; readonly asked: () => number } {
  let asked = 0;
  const load: LoadChildren = async ({ prefix, after, offset, limit }) => {
    asked++;
    const below = keys.filter((key) => key.startsWith(prefix));
    const all = naiveChildren(keys, prefix);
    const from = offset === undefined ? after : undefined;
    const key = below[offset ?? 0];
    const first =
      from === undefined
        ? all.findIndex(({ name }) => key?.startsWith(prefix + name) && (name.endsWith("/") || key === prefix + name))
        : all.findIndex(({ name }) => name > from);
    const children = first < 0 ? [] : all.slice(first, first + limit);
    return { children, isLast: children.length < limit };
  };
  return { load, asked: () => asked };
}

const settle = () => new Promise((resolve) => setImmediate(resolve));

/** Scrolls through every row from the top, and returns the names. */
async function readAll(tree: KeyTree): Promise<string[]> {
  const names: string[] = [];
  for (let row = 0; row < tree.rows; ) {
    const [found] = tree.look(row, row + 1);
    if (found?.child !== undefined) names.push(`${"  ".repeat(found.depth)}${found.child.name} ${found.child.count}`);
    if (found?.child !== undefined) row++;
    await (found?.child === undefined ? settle() : undefined);
  }
  return names;
}

const treeOf = (keys: readonly string[], load: LoadChildren) =>
  new KeyTree({ prefix: "", keys: keys.length, separator: "/" }, { load, onChange: () => {} });

test("in a folder of a million keys, jumping to any row needs only one request", async () => {
  const total = 1_000_000;
  const nameAt = (at: number) => String(at).padStart(7, "0");
  let asked = 0;
  const load: LoadChildren = async ({ after, offset, limit }) => {
    asked++;
    const first = offset ?? (after === undefined ? 0 : Number(after) + 1);
    const children = Array.from({ length: Math.min(limit, total - first) }, (_, at) => ({
      name: nameAt(first + at),
      count: 1,
      isFolder: false,
    }));
    return { children, isLast: children.length < limit };
  };
  const tree = new KeyTree({ prefix: "", keys: total, separator: "/" }, { load, onChange: () => {} });
  tree.look(0, 40);
  await settle();
  assert.equal(tree.rows, total);
  for (const row of [500_000, 999_960, 499_700]) {
    tree.look(row, row + 40);
    await settle();
    assert.deepEqual(
      tree.look(row, row + 40).map(({ child }) => child?.name),
      Array.from({ length: 40 }, (_, at) => nameAt(row + at)),
    );
  }
  assert.equal(asked, 4);
});

test("scrolling shows every name once and in order, after any earlier jumps", async () => {
  const name = fc.string({ unit: fc.constantFrom("a", "b", "c", "/"), minLength: 1, maxLength: 6 });
  const many = fc.integer({ min: 1, max: 900 }).map((count) => Array.from({ length: count }, (_, at) => `m${at}`));
  await fc.assert(
    fc.asyncProperty(
      fc.array(name, { maxLength: 200 }),
      many,
      fc.array(fc.nat(1000), { maxLength: 6 }),
      async (names, more, jumps) => {
        const keys = [...new Set([...names, ...more])].sort();
        const tree = treeOf(keys, memberWith(keys).load);
        for (const jump of jumps) {
          tree.look(jump % Math.max(1, tree.rows), (jump % Math.max(1, tree.rows)) + 10);
          await settle();
        }
        assert.deepEqual(
          await readAll(tree),
          naiveChildren(keys, "").map((child) => `${child.name} ${child.count}`),
        );
      },
    ),
    { numRuns: 60 },
  );
});

test("KeyTree.toggle() inserts a folder's rows below the folder, and removes them when it is toggled again", async () => {
  const keys = ["a", "b/1", "b/2/x", "b/2/y", "c"];
  const tree = treeOf(keys, memberWith(keys).load);
  await readAll(tree);
  tree.toggle(tree.look(1, 2)[0]!);
  await readAll(tree);
  tree.toggle(tree.look(3, 4)[0]!);
  assert.deepEqual(await readAll(tree), ["a 1", "b/ 3", "  1 1", "  2/ 2", "    x 1", "    y 1", "c 1"]);
  assert.equal(tree.parentRow(tree.look(5, 6)[0]!), 3);
  tree.toggle(tree.look(1, 2)[0]!);
  assert.deepEqual(await readAll(tree), ["a 1", "b/ 3", "c 1"]);
});

test("a KeyTree created with another tree's `open` list expands the same folders", async () => {
  const keys = ["a", "b/1", "b/2/x", "c/3"];
  const { load } = memberWith(keys);
  const before = treeOf(keys, load);
  await readAll(before);
  before.toggle(before.look(1, 2)[0]!);
  await readAll(before);
  before.toggle(before.look(3, 4)[0]!);
  assert.deepEqual(before.open, ["b/", "b/2/"]);
  const options = { prefix: "", keys: 4, separator: "/", open: before.open };
  const after = new KeyTree(options, { load, onChange: () => {} });
  assert.deepEqual(after.open, before.open);
  assert.deepEqual(await readAll(after), await readAll(before));
});

test("count() updates the tree's names and key counts for any created or deleted key, without a refresh", async () => {
  const key = fc.string({ unit: fc.constantFrom("a", "b", "/"), minLength: 1, maxLength: 5 });
  await fc.assert(
    fc.asyncProperty(
      fc.uniqueArray(key, { maxLength: 30 }),
      fc.array(key, { maxLength: 10 }),
      async (first, changes) => {
        const keys = new Set(first);
        const tree = treeOf([...keys].sort(), memberWith([...keys].sort()).load);
        await readAll(tree);
        for (const changed of changes) {
          tree.count(changed, keys.has(changed) ? -1 : 1);
          if (!keys.delete(changed)) keys.add(changed);
        }
        assert.deepEqual(
          await readAll(tree),
          naiveChildren([...keys].sort(), "").map((child) => `${child.name} ${child.count}`),
        );
      },
    ),
  );
});

test("after refresh(), the visible rows show the keys that other clients created and deleted", async () => {
  const key = fc.string({ unit: fc.constantFrom("a", "b", "c", "/"), minLength: 1, maxLength: 5 });
  const many = fc.integer({ min: 0, max: 500 }).map((count) => Array.from({ length: count }, (_, at) => `m${at}`));
  await fc.assert(
    fc.asyncProperty(
      fc.uniqueArray(key, { maxLength: 30 }),
      many,
      fc.array(key, { maxLength: 20 }),
      async (some, more, changes) => {
        const keys = [...new Set([...some, ...more])].sort();
        const tree = treeOf(keys, (query) => memberWith(keys).load(query));
        await readAll(tree);
        for (const row of tree.look(0, tree.rows)) if (row.depth === 0 && row.child?.isFolder) tree.toggle(row);
        await readAll(tree);
        const after = new Set(keys);
        for (const changed of changes) if (!after.delete(changed)) after.add(changed);
        for (const gone of more.slice(0, 300)) if (changes.length % 2 === 0) after.delete(gone);
        keys.splice(0, keys.length, ...[...after].sort());
        tree.look(0, tree.rows);
        await tree.refresh();
        const open = new Set(tree.open);
        const expected = naiveChildren(keys, "").flatMap((child) => [
          `${child.name} ${child.count}`,
          ...(open.has(child.name)
            ? naiveChildren(keys, child.name).map(({ name, count }) => `  ${name} ${count}`)
            : []),
        ]);
        assert.deepEqual(await readAll(tree), expected);
      },
    ),
  );
});

test("KeyTree.refresh() requests only the visible rows, and reuses the objects of unchanged rows", async () => {
  const keys = Array.from({ length: 5_000 }, (_, at) => String(at).padStart(4, "0"));
  const { load, asked } = memberWith(keys);
  const tree = treeOf(keys, load);
  for (const row of [0, 2_000, 4_000]) {
    tree.look(row, row + 40);
    await settle();
  }
  const [before] = tree.look(2_010, 2_050);
  const askedBefore = asked();
  await tree.refresh();
  assert.equal(asked(), askedBefore + 1);
  assert.equal(tree.look(2_010, 2_050)[0]!.child, before!.child);
  assert.equal(tree.rows, 5_000);
});

test("a folder that fails to load shows the error, and is not requested again", async () => {
  let asked = 0;
  const refusal = new Error("no");
  const load: LoadChildren = async () => {
    asked++;
    throw refusal;
  };
  const tree = new KeyTree({ prefix: "", keys: sliceLength, separator: "/" }, { load, onChange: () => {} });
  tree.look(0, 10);
  await settle();
  assert.equal(tree.look(0, 10)[0]!.error, refusal);
  assert.equal(tree.error, refusal);
  assert.equal(asked, 1);
});

test("after refresh(), a KeyTree with a single row shows a key that another client has added", async () => {
  const names = ["a"];
  const load = async () => ({ children: names.map((name) => ({ name, count: 1, isFolder: false })), isLast: true });
  const tree = new KeyTree({ prefix: "", keys: 0, separator: "/" }, { load, onChange: () => {} });
  await tree.refresh();
  tree.look(0, tree.rows);

  names.push("b");
  await tree.refresh();
  assert.equal(tree.rows, 2);
});

test("reveal() opens the tree at any key with a few requests, and rowOf() returns that key's row", async () => {
  const numbered = (count: number, name: (at: string) => string) =>
    Array.from({ length: count }, (_, at) => name(String(at).padStart(4, "0")));
  const keys = [...numbered(900, (at) => `a/${at}/x`), "b/", ...numbered(2_000, (at) => `b/${at}`), "c"];
  const countBefore = async (prefix: string, end: string) => keys.filter((key) => key >= prefix && key < end).length;

  const property = fc.asyncProperty(fc.array(fc.constantFrom(...keys), { maxLength: 4 }), async (chosen) => {
    const { load, asked } = memberWith(keys);
    const tree = new KeyTree({ prefix: "", keys: keys.length, separator: "/" }, { load, countBefore, onChange() {} });

    for (const key of chosen) {
      const askedBefore = asked();
      await tree.reveal(key);
      assert.ok(asked() - askedBefore <= 4);

      const row = tree.rowOf(key) ?? assert.fail(`${key} has no row`);
      const [found] = tree.look(row, row + 1);
      assert.equal(`${found?.prefix}${found?.child?.name}`, key);
    }

    await tree.reveal("b/1000-missing");
    assert.equal(tree.rowOf("b/1000-missing"), undefined);
  });
  await fc.assert(property, { numRuns: 30, examples: [[["b/", "c", "b/1999", "a/0899/x"]]] });
});
