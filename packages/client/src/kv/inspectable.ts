/**
 * Makes `console.log` and spreading include the properties that a class offers as getters, which they would otherwise
 * leave out.
 */

type Inspect = (value: unknown, options: object) => string;

/** An object that `console.log` prints as its class name and its JSON form. */
export abstract class Inspectable {
  /** Returns the form that `JSON.stringify` writes and `console.log` prints. */
  abstract toJSON(): object;

  /** @internal */
  [Symbol.for("nodejs.util.inspect.custom")](_depth: number, options: object, inspect: Inspect): string {
    // Restore the original class name, because bundlers rename classes to names such as `Entry2` and `_Entry`.
    return `${this.constructor.name.replace(/^_|\d+$/g, "")} ${inspect(this.toJSON(), options)}`;
  }
}

/**
 * Returns a function that copies the named getters of a class onto an instance as enumerable properties, without
 * calling them.
 */
export function ownGetters<Instance extends object>(
  prototype: Instance,
  names: readonly (keyof Instance)[],
): (instance: Instance) => void {
  const getters = names.map((name) => ({
    name,
    descriptor: { ...Object.getOwnPropertyDescriptor(prototype, name), enumerable: true },
  }));

  return (instance) => {
    for (const { name, descriptor } of getters) Object.defineProperty(instance, name, descriptor);
  };
}
