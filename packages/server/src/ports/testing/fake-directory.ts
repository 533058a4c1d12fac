/**
 * One directory of the fake disk: its visible names, the names that are certain to survive a power cut, and the changes
 * between them in order. A rename is one change. After a power cut, a directory has the names that it had at some
 * moment between its last sync and the cut: journaling file systems keep changes in order within a directory, but not
 * across directories.
 */
import type { Random } from "../index.ts";
import { type FakeFile, keptCount, type Survival } from "./fake-file.ts";

/** The file or directory that a directory entry refers to. */
export type FakeNode = FakeFile | FakeDirectory;

/**
 * One atomic change of a directory: a list of names, each of which is set to a node or, if that is undefined, removed.
 */
type NameChange = readonly (readonly [name: string, node: FakeNode | undefined])[];

/** A directory that remembers which changes of its names were not synced. */
export class FakeDirectory {
  readonly kind = "directory";
  readonly sizeBytes = 0;
  readonly #current: Map<string, FakeNode>;
  readonly #durable: Map<string, FakeNode>;
  readonly #unsynced: NameChange[] = [];

  constructor(names: ReadonlyMap<string, FakeNode> = new Map()) {
    this.#current = new Map(names);
    this.#durable = new Map(names);
  }

  get(name: string): FakeNode | undefined {
    return this.#current.get(name);
  }

  /** The names that are certain to survive a power cut. */
  get durable(): ReadonlyMap<string, FakeNode> {
    return this.#durable;
  }

  names(): string[] {
    return [...this.#current.keys()].sort();
  }

  nodes(): FakeNode[] {
    return [...this.#current.values()];
  }

  change(change: NameChange): void {
    apply(change, this.#current);
    this.#unsynced.push(change);
  }

  get unsyncedCount(): number {
    return this.#unsynced.length;
  }

  /** Makes the first `count` unsynced changes durable. */
  sync(count: number): void {
    for (const change of this.#unsynced.splice(0, count)) apply(change, this.#durable);
  }

  /** Returns a copy of the directory tree in the state that survives a power cut. */
  afterPowerCut(survival: Survival, random: Random): FakeDirectory {
    const names = new Map(this.#durable);
    const kept = keptCount(survival, this.#unsynced.length, random);
    for (const change of this.#unsynced.slice(0, kept)) apply(change, names);
    const found = [...names].map(([name, node]) => [name, node.afterPowerCut(survival, random)] as const);
    return new FakeDirectory(new Map(found));
  }
}

function apply(change: NameChange, names: Map<string, FakeNode>): void {
  for (const [name, node] of change) {
    if (node === undefined) names.delete(name);
    else names.set(name, node);
  }
}
