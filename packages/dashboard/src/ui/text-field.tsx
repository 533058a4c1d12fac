/** Text inputs with their labels. */
import type { ComponentProps } from "preact";

interface TextFieldOptions extends Pick<ComponentProps<"input">, "required" | "autocomplete" | "spellcheck"> {
  readonly label: string;
  readonly type?: "password";
  readonly value: string;
  readonly onText: (text: string) => void;
}

/** Shows a labelled input, and calls `onText` with its text after each edit. */
export function TextField({ label, onText, ...input }: TextFieldOptions) {
  return (
    <label>
      {label} <input {...input} onInput={(event) => onText(event.currentTarget.value)} />
    </label>
  );
}
