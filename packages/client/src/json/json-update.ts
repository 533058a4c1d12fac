/**
 * Computes the JSON that `update` stores. A schema is an arbitrary function that cannot be inverted, so a merge is
 * verified by reading its result through the schema. An update that cannot be verified, and would lose data, is
 * refused.
 */
import { decodeDocument } from "@etcd-ts/proto";
import type { Warnings } from "../arguments/index.ts";
import { InvalidValueError, parseValue, stringifyValue } from "./json-entry.ts";
import { formatSource, keepsNamesAndDigits, parseSource, type Source } from "./json-source.ts";
import { Merge } from "./merge.ts";
import { isSame, type Path, partAt, type Snapshot, snapshotOf } from "./snapshot.ts";
import type { StandardSchema } from "./standard-schema.ts";

const refusal =
  "update cannot apply this change without altering other stored data: " +
  "modify array elements in place, or update the key through client.json() without a schema";

interface UpdateContext {
  readonly key: string;
  readonly schema: StandardSchema<unknown, unknown> | undefined;
  readonly warnings: Warnings;
}

/**
 * One update of an existing JSON value. Construct it before calling the user's update function, because that function
 * may modify `current`.
 */
export class JsonUpdate {
  readonly #context: UpdateContext;
  readonly #stored: Source;
  readonly #shown: Snapshot;
  readonly #shownJson: string | undefined;

  constructor(context: UpdateContext, { json, current }: { readonly json: Uint8Array; readonly current: unknown }) {
    this.#context = context;
    this.#stored = parseSource(decodeDocument(json));
    this.#shown = snapshotOf(current);
    this.#shownJson = tryStringify(current);
  }

  /**
   * Merges the value that the user's function returned into the stored JSON. Resolves to the JSON to store, both as
   * text and parsed. The caller must validate it.
   */
  async apply<Value>(value: Value): Promise<{ json: string; value: Value }> {
    const storedJson = formatSource(this.#stored);
    if (storedJson === this.#shownJson) return { json: stringifyValue(value), value };

    const merge = new Merge(this.#stored, { shown: this.#shown, returned: snapshotOf(value) });
    const json = formatSource(merge.result);
    const plainJson = tryStringify(value);
    const merged = await this.#read(json);
    const conflict = merged && findConflict(merge, { merged, plain: await this.#read(plainJson) });

    if (merged === undefined || conflict !== undefined) {
      if (await this.#canWriteOutput(storedJson)) return { json: stringifyValue(value), value };
      if (conflict !== undefined)
        throw new InvalidValueError(this.#context.key, [{ message: refusal, path: conflict }]);
    }

    this.#warnOfConversion(merge, merged);
    return { json, value: json === plainJson ? value : (JSON.parse(json) as Value) };
  }

  /**
   * Whether the schema's output can replace the stored JSON: it loses no field name or digit, and the schema leaves it
   * unchanged.
   */
  async #canWriteOutput(storedJson: string): Promise<boolean> {
    if (this.#shownJson === undefined || !keepsNamesAndDigits(storedJson, this.#shownJson)) return false;
    return isSame(await this.#read(this.#shownJson), this.#shown);
  }

  /**
   * Warns if the update changed a number that the schema converts when reading, for example from seconds to
   * milliseconds. The type checker cannot catch a number in the wrong unit.
   */
  #warnOfConversion({ changed }: Merge, merged: Snapshot | undefined): void {
    const converted = changed.find(({ path, returned }) => {
      const read = partAt(merged, path)?.value;
      return typeof read === "number" && typeof returned?.value === "number" && read !== returned.value;
    });
    if (converted === undefined) return;

    const field = converted.path.findLast((name) => typeof name === "string") ?? "the value";
    this.#context.warnings.warn(
      `update changed ${field}, which the schema converts on reading: make sure to return it in its stored unit`,
    );
  }

  /**
   * Parses JSON through the schema. Resolves to a snapshot of the schema's output, or to undefined if the JSON is
   * invalid.
   */
  async #read(json: string | undefined): Promise<Snapshot | undefined> {
    if (json === undefined) return undefined;

    const { key, schema } = this.#context;
    return await parseValue(schema, { key, json }).then(snapshotOf, () => undefined);
  }
}

/**
 * Returns a path at which the merge is ambiguous or has the wrong result, or undefined if there is none. `merged` is
 * the schema's output for the merged JSON, and `plain` is its output for the value that the user's function returned,
 * without a merge.
 */
function findConflict(
  merge: Merge,
  { merged, plain }: { merged: Snapshot; plain: Snapshot | undefined },
): Path | undefined {
  const altered = merge.assumed.find(({ path, returned }) => !isSame(partAt(merged, path), returned));

  // A default that differs on each read, such as a random ID, must be stored to stay the same.
  const unstable = merge.defaulted.find(
    ({ path, returned }) => isSame(partAt(plain, path), returned) && !isSame(partAt(merged, path), returned),
  );

  const ineffective = merge.changed.find(({ path, shown, returned }) => {
    const read = partAt(merged, path);
    if (isSame(read, returned)) return false;
    return plain === undefined ? shown !== undefined && isSame(read, shown) : !isSame(read, partAt(plain, path));
  });

  return merge.ambiguous[0] ?? (altered ?? unstable ?? ineffective)?.path;
}

function tryStringify(value: unknown): string | undefined {
  try {
    return stringifyValue(value);
  } catch {
    return undefined;
  }
}
