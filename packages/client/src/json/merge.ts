/**
 * A three-way merge for `update`. The user's function receives the schema's output, which differs from the stored JSON
 * by defaults, transformations and unknown fields. Only the differences between what the function received and what it
 * returned are applied to the stored JSON.
 */
import { stringifyValue } from "./json-entry.ts";
import { childrenOf, isContained, parseSource, type Source } from "./json-source.ts";
import { matchElements } from "./match-elements.ts";
import { isSame, type Path, type Snapshot } from "./snapshot.ts";

/**
 * The part of a value at one path, as it was passed to the user's function (`shown`) and as the function returned it.
 */
export interface Part {
  readonly path: Path;
  readonly shown: Snapshot | undefined;
  readonly returned: Snapshot | undefined;
}

type Returned = Part & { readonly returned: Snapshot };

/**
 * Merges the value that an update function returned into the stored JSON. Lists the parts that must be verified by
 * parsing the result with the schema.
 */
export class Merge {
  /** The scalars that were set, and the fields that were removed. */
  readonly changed: Part[] = [];
  /**
   * Unchanged parts whose match in the stored JSON is uncertain, because the schema may have sorted their array or
   * constructed their parent object.
   */
  readonly assumed: Part[] = [];
  /**
   * Fields that the schema added as defaults and that the update did not change. They are not written to the stored
   * JSON.
   */
  readonly defaulted: Part[] = [];
  /** The paths at which the merge cannot determine which part of the stored JSON corresponds to the returned value. */
  readonly ambiguous: Path[] = [];
  readonly result: Source;
  readonly #stored = new Map<Snapshot | undefined, Source>();
  readonly #shownObjects = new Map<unknown, Snapshot>();

  constructor(stored: Source, { shown, returned }: { readonly shown: Snapshot; readonly returned: Snapshot }) {
    this.#align(shown, stored);
    this.result = this.#merge({ path: [], shown, returned });
  }

  /**
   * Maps each part of the schema's output to its stored JSON in `#stored`, descending as long as the two have the same
   * structure.
   */
  #align(shown: Snapshot, stored: Source): void {
    this.#stored.set(shown, stored);
    if (shown.kind !== "scalar") this.#shownObjects.set(shown.value, shown);
    if (!hasSameStructure(shown, stored)) return;

    for (const [name, source] of childrenOf(stored)) {
      const child = shown.children.get(name);
      if (child !== undefined) this.#align(child, source);
    }
  }

  #merge({ path, shown: inPlace, returned }: Returned): Source {
    const moved = inPlace?.value === returned.value ? undefined : this.#shownObjects.get(returned.value);
    const shown = moved ?? inPlace;
    const stored = this.#stored.get(shown);
    const part = { path, shown, returned };

    if (isSame(shown, returned)) {
      if (stored !== undefined) this.#noteDefaults(part);

      const isInArray = path.some((name) => typeof name === "number");
      if (stored === undefined || moved !== undefined || isInArray) this.assumed.push(part);
      return stored ?? sourceOf(returned);
    }

    if (returned.kind === "scalar") {
      const source = sourceOf(returned);
      if (source !== stored) this.changed.push(part);
      return source;
    }

    const comparable = shown?.kind === returned.kind ? part : { ...part, shown: undefined };
    return returned.kind === "array" ? this.#mergeArray(comparable) : this.#mergeObject(comparable);
  }

  /** Adds to `defaulted` the fields within an unchanged part that are missing from the stored JSON. */
  #noteDefaults({ path, shown }: Part): void {
    for (const [name, child] of shown?.children ?? []) {
      const part = { path: [...path, name], shown: child, returned: child };
      if (this.#stored.has(child)) this.#noteDefaults(part);
      else this.defaulted.push(part);
    }
  }

  #mergeObject({ path, shown, returned }: Returned): Source {
    const stored = this.#stored.get(shown);
    const isAligned = shown !== undefined && hasSameStructure(shown, stored);
    const fields = childrenOf(isAligned ? stored : undefined);

    for (const [name, field] of shown?.children ?? []) {
      if (returned.children.has(name)) continue;
      fields.delete(name);
      this.changed.push({ path: [...path, name], shown: field, returned: undefined });
    }

    for (const [name, field] of returned.children) {
      const part = { path: [...path, name], shown: shown?.children.get(name), returned: field };
      if (isAligned && !fields.has(name) && isSame(part.shown, field)) this.defaulted.push(part);
      else fields.set(name, this.#merge(part));
    }

    return Object.fromEntries(fields);
  }

  #mergeArray({ path, shown, returned }: Returned): Source {
    const stored = this.#stored.get(shown);
    const before = [...(shown?.children.values() ?? [])];
    const after = [...returned.children.values()];
    const matches = matchElements(before, after);
    if (matches === undefined || (Array.isArray(stored) && stored.length !== before.length)) this.ambiguous.push(path);

    return after.map((element, index) => {
      const match = matches?.[index];
      const merged = this.#merge({ path: [...path, index], shown: match?.origin, returned: element });

      // A wrongly guessed match is harmless if the merge has copied no data from the stored element.
      const isGuess = match?.isGuess === true && !this.#shownObjects.has(element.value);
      if (isGuess && !isContained(merged, sourceOf(element))) this.ambiguous.push([...path, index]);
      return merged;
    });
  }
}

function hasSameStructure({ kind, children }: Snapshot, stored: Source | undefined): boolean {
  if (Array.isArray(stored)) return kind === "array" && stored.length === children.size;
  return kind === "object" && typeof stored === "object";
}

function sourceOf({ value }: Snapshot): Source {
  return parseSource(stringifyValue(value));
}
