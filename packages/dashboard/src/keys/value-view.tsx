/** A value as text, as JSON with a line for each member, or as bytes; the beginning of a long one until the user wants more. */

import { jsonLines } from "@etcd-ts/data";
import { useMemo, useState } from "preact/hooks";
import { saveFile } from "../adapters/index.ts";
import { type ByteString, toArray, utf8Text } from "../lib/byte-string.ts";
import { formatBytes } from "../lib/format.ts";
import { hexLines } from "../lib/hex-lines.ts";
import { shownLines } from "../lib/shown-text.ts";
import { Choice, CopyButton } from "../ui/index.ts";

/** The ways to read a value. */
export type ValueForm = "text" | "json" | "hex";

/** Bytes to show at first, and with every wish for more; browsers lay that out in a moment. */
const stepBytes = 64 * 1024;

/** Returns the forms that make sense for a value, the best one first. */
export function formsOf(value: ByteString): readonly ValueForm[] {
  const text = utf8Text(value);
  if (text === undefined || /(?![\t\n\r])\p{Cc}/u.test(text)) return ["hex", "text"];
  return jsonLines(text) === undefined ? ["text", "hex"] : ["json", "text", "hex"];
}

/** Returns a value as lines of text. */
export function valueLines(value: ByteString, form: ValueForm): string {
  if (form === "hex") return hexLines(value);
  return (form === "json" ? jsonLines(utf8Text(value) ?? "") : undefined) ?? shownLines(value);
}

/** Shows a value, with a choice of forms and a way to save it. */
export function ValueView({ name, value }: { readonly name: ByteString; readonly value: ByteString }) {
  const forms = useMemo(() => formsOf(value), [value]);
  const text = useMemo(() => (forms[0] === "hex" ? undefined : utf8Text(value)), [forms, value]);
  const [wanted, setWanted] = useState<ValueForm>();
  const [bytesMax, setBytesMax] = useState(stepBytes);
  const form = wanted !== undefined && forms.includes(wanted) ? wanted : forms[0]!;
  const lines = useMemo(() => {
    // JSON makes sense only as a whole.
    const whole = form === "json" ? valueLines(value, form) : valueLines(value.slice(0, bytesMax), form);
    return whole.slice(0, form === "hex" ? undefined : bytesMax);
  }, [value, form, bytesMax]);
  const words = { text: "Text", json: "JSON", hex: "Hex" };
  const fileName = (name.split("/").at(-1) || "value").replace(/[^\w.-]/g, "_");
  return (
    <div class="value">
      <div class="toolbar">
        <Choice
          name="Format"
          choices={forms.map((one) => [one, words[one]] as const)}
          chosen={form}
          onChoose={setWanted}
        />
        <span class="spring" />
        {text !== undefined && <CopyButton text={text} name="Copy value" />}
        <button type="button" class="quiet" onClick={() => saveFile(fileName, toArray(value))}>
          Save as file
        </button>
      </div>
      {value === "" ? (
        <p class="empty">The value is empty.</p>
      ) : (
        <pre dir={form === "text" ? "auto" : "ltr"}>{lines}</pre>
      )}
      {value.length > bytesMax && (
        <button type="button" onClick={() => setBytesMax(bytesMax + 4 * stepBytes)}>
          Show more ({formatBytes(value.length)} in total)
        </button>
      )}
    </div>
  );
}
