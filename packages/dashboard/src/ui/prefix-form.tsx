/** The toolbar of a view that is about one key prefix. */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { ByteString } from "../lib/byte-string.ts";
import { shownText } from "../lib/shown-text.ts";

interface PrefixFormOptions {
  readonly prefix: ByteString;
  /** The text of the submit button. */
  readonly action: string;
  /** Called with the prefix as the user has typed it. */
  readonly onSubmit: (text: string) => void;
  readonly children?: ComponentChildren;
}

/** Shows a field for a key prefix and a submit button, followed by `children`. */
export function PrefixForm({ prefix, action, onSubmit, children }: PrefixFormOptions) {
  const [text, setText] = useState(shownText(prefix));
  const submit = (event: Event) => {
    event.preventDefault();
    onSubmit(text);
  };

  return (
    <form class="toolbar" onSubmit={submit}>
      <label class="wide">
        Key prefix{" "}
        <input type="search" spellcheck={false} value={text} onInput={(event) => setText(event.currentTarget.value)} />
      </label>
      <button type="submit" class="primary">
        {action}
      </button>
      {children}
    </form>
  );
}
