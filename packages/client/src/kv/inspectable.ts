/** Makes `console.log` show the properties that a class offers as getters, which it would otherwise leave out. */

type Inspect = (value: unknown, options: object) => string;

/** An object that `console.log` prints as its class name and its JSON form. */
export abstract class Inspectable {
  /** Returns the form that `JSON.stringify` writes and `console.log` prints. */
  abstract toJSON(): object;

  /** @internal */
  [Symbol.for("nodejs.util.inspect.custom")](_depth: number, options: object, inspect: Inspect): string {
    // Bundlers rename classes to names such as `Entry2` and `_Entry`.
    return `${this.constructor.name.replace(/^_|\d+$/g, "")} ${inspect(this.toJSON(), options)}`;
  }
}
