/** A page that consists of several views, of which the URL selects one. */
import type { ComponentChildren } from "preact";
import { moveTo } from "../adapters/index.ts";
import { Choice } from "./choice.tsx";
import type { Place } from "./place.ts";

type Part = readonly [name: string, label: string, view: ComponentChildren];

interface PartsPageOptions {
  readonly title: string;
  readonly place: Place;
  readonly parts: readonly Part[];
}

/** Shows the title, a switch between the parts, and the part that `place` names, by default the first. */
export function PartsPage({ title, place, parts }: PartsPageOptions) {
  const [chosen, , view] = parts.find(([name]) => name === place.part) ?? parts[0]!;
  const choices = parts.map(([name, label]) => [name, label] as const);
  return (
    <>
      <div class="toolbar">
        <h1>{title}</h1>
        <Choice name="View" choices={choices} chosen={chosen} onChoose={(name) => moveTo(`${place.view}/${name}`)} />
      </div>
      {view}
    </>
  );
}
