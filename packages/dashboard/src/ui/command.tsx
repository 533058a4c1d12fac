/** Commands to run in a terminal, with a button that copies them. */
import { useState } from "preact/hooks";
import { copyText } from "../adapters/index.ts";

/** Shows shell commands with a copy button. */
export function Command({ lines }: { readonly lines: readonly string[] }) {
  const text = lines.join("\n");
  return (
    <div class="command">
      <pre>{text}</pre>
      <CopyButton text={text} />
    </div>
  );
}

/** A button that copies `text` to the clipboard, and shows whether that succeeded. */
export function CopyButton({ text, name = "Copy" }: { readonly text: string; readonly name?: string }) {
  const [state, setState] = useState<"idle" | "copied" | "refused">("idle");
  const copy = async () => setState((await copyText(text)) ? "copied" : "refused");
  const words = { idle: name, copied: "Copied", refused: "Select the text and press Ctrl+C" };
  return (
    <button type="button" class="quiet" onClick={() => void copy()} onBlur={() => setState("idle")}>
      <span aria-live="polite">{words[state]}</span>
    </button>
  );
}
