/**
 * A bucket: sorted keys, each with a value or a nested bucket. Reading terminates even on a corrupt file, because a
 * tree's page count and depth are bounded.
 */
import { BoltCorruptionError } from "./bolt-corruption-error.ts";
import { type BoltEntry, type KeyBounds, Page } from "./page.ts";
import { bucketHeadBytes, compareKeys, readNumber } from "./page-format.ts";
import type { PageSource } from "./page-reader.ts";

/** The maximum depth of a tree. Even with only two children per branch, a tree of this depth would exceed any disk. */
const depthMax = 64;

/** The root of a bucket's tree: a page ID in the file, or a page stored inline in its parent. */
export type BucketRoot = number | Page;

/** The number of pages that a traversal of a tree may still visit. Exceeding it means that the pages form a cycle. */
interface Walk {
  pagesLeft: number;
}

export class BoltBucket {
  readonly #source: PageSource;
  readonly #root: BucketRoot;

  constructor(source: PageSource, root: BucketRoot) {
    this.#source = source;
    this.#root = root;
  }

  /** Yields all entries in key order, one page at a time. */
  async *slices(): AsyncGenerator<BoltEntry[]> {
    const walk = { pagesLeft: this.#source.pageCount };
    yield* this.#below(await this.#rootPage(), { walk, depth: 0, bounds: {} });
  }

  /** Returns the value of a key; undefined if the key is missing or is a bucket. */
  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    const entry = await this.#find(key);
    return entry === undefined || entry.isBucket ? undefined : entry.value;
  }

  /** Returns the nested bucket with this name, or undefined if there is none. */
  async bucket(name: Uint8Array): Promise<BoltBucket | undefined> {
    const entry = await this.#find(name);
    return entry?.isBucket === true ? this.open(entry) : undefined;
  }

  /** Opens the nested bucket that an entry refers to. */
  open({ value, offset }: BoltEntry): BoltBucket {
    if (value.length < bucketHeadBytes) {
      throw new BoltCorruptionError({ offset, expected: "a bucket", found: `${value.length} bytes` });
    }
    const root = readNumber(new DataView(value.buffer, value.byteOffset, bucketHeadBytes), 0);
    if (root !== 0) return new BoltBucket(this.#source, root);
    return new BoltBucket(this.#source, new Page(value.subarray(bucketHeadBytes), offset + bucketHeadBytes));
  }

  async #rootPage(): Promise<Page> {
    return this.#root instanceof Page ? this.#root : this.#page(this.#root);
  }

  async #page(id: number): Promise<Page> {
    for await (const page of this.#source.pages([id])) return page;
    throw new Error("the page source returned no page");
  }

  async *#below(
    page: Page,
    { walk, depth, bounds }: { walk: Walk; depth: number; bounds: KeyBounds },
  ): AsyncGenerator<BoltEntry[]> {
    if (page.isLeaf) return yield page.entries(bounds);

    const children = page.children(bounds);
    walk.pagesLeft -= children.length;
    if (walk.pagesLeft < 0 || depth === depthMax) throw endless(page);

    let i = 0;
    for await (const child of this.#source.pages(children.map((one) => one.page))) {
      const within = { from: children[i]!.key, below: children[i + 1]?.key ?? bounds.below };
      yield* this.#below(child, { walk, depth: depth + 1, bounds: within });
      i++;
    }
  }

  async #find(key: Uint8Array): Promise<BoltEntry | undefined> {
    let page = await this.#rootPage();
    for (let depth = 0; !page.isLeaf; depth++) {
      if (depth === depthMax) throw endless(page);
      const children = page.children({});
      const child = children.findLast((one) => compareKeys(one.key, key) <= 0);
      if (child === undefined) return undefined;
      page = await this.#page(child.page);
    }
    return page.entries({}).find((entry) => compareKeys(entry.key, key) === 0);
  }
}

function endless({ offset }: Page): BoltCorruptionError {
  return new BoltCorruptionError({ offset, expected: "a tree of pages", found: "a cycle of page references" });
}
