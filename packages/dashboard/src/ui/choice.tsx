/** A row of buttons for selecting one option. */

/** The props of `Choice`: the value and label of each option, the selected value, and the selection handler. */
export interface ChoiceOptions<T extends string> {
  /** The label of the choice for screen readers. */
  readonly name: string;
  readonly choices: readonly (readonly [value: T, words: string])[];
  readonly chosen: T;
  readonly onChoose: (value: T) => void;
}

/** Shows a button for each option, with the selected one pressed. */
export function Choice<T extends string>({ name, choices, chosen, onChoose }: ChoiceOptions<T>) {
  return (
    <fieldset class="choice" aria-label={name}>
      {choices.map(([value, words]) => (
        <button type="button" key={value} aria-pressed={value === chosen} onClick={() => onChoose(value)}>
          {words}
        </button>
      ))}
    </fieldset>
  );
}
