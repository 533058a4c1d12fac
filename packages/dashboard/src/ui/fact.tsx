/** An item of a description list. */
import type { ComponentChildren } from "preact";

/** Shows a name with its value, inside a `dl` element. */
export function Fact({ name, value }: { readonly name: string; readonly value: ComponentChildren }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{value}</dd>
    </div>
  );
}
