/** Shows a value in the format that the user selects. A long value is truncated until the user asks for more. */

import { useMemo, useState } from "preact/hooks";
import { saveFile } from "../adapters/index.ts";
import { type ByteString, toArray, utf8Text } from "../lib/byte-string.ts";
import { formatBytes } from "../lib/format.ts";
import { Choice, CopyButton } from "../ui/index.ts";
import { ColouredText } from "./coloured-text.tsx";
import { formsOf, languageOf, useReadable, type ValueForm, valueLines } from "./value-forms.ts";

/**
 * The number of bytes shown at first, which browsers lay out quickly. Each click on "Show more" adds four times as
 * many.
 */
const stepBytes = 64 * 1024;

/** Shows a value, with a choice of display formats and a way to save it to a file. */
export function ValueView({ name, value }: { readonly name: ByteString; readonly value: ByteString }) {
  const readable = useReadable([value])[0]!;
  const forms = useMemo(() => formsOf(readable), [readable]);
  const text = useMemo(() => (forms[0] === "hex" ? undefined : (readable.decoded ?? utf8Text(value))), [forms]);

  const [wanted, setWanted] = useState<ValueForm>();
  const [bytesMax, setBytesMax] = useState(stepBytes);
  const form = wanted !== undefined && forms.includes(wanted) ? wanted : forms[0]!;

  const { lines, isCut } = useMemo(() => {
    if (form === "hex" || form === "text") {
      const start = { bytes: value.slice(0, bytesMax), decoded: undefined };
      return { lines: valueLines(start, form), isCut: value.length > bytesMax };
    }

    // Format the whole value before truncating it, because JSON can be indented only as a whole. The result is longer
    // than the value.
    const whole = valueLines(readable, form);
    return { lines: whole.slice(0, bytesMax), isCut: whole.length > bytesMax };
  }, [readable, form, bytesMax]);

  const words = { decoded: "Decoded", text: "Text", json: "JSON", hex: "Hex" };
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
        {text !== undefined && (
          <CopyButton text={text} name={readable.decoded === undefined ? "Copy value" : "Copy JSON"} />
        )}
        <button type="button" class="quiet" onClick={() => saveFile(fileName, toArray(value))}>
          Save as file
        </button>
      </div>
      {value === "" ? (
        <p class="empty">The value is empty.</p>
      ) : (
        <pre dir={form === "text" ? "auto" : "ltr"}>
          <ColouredText text={lines} language={languageOf(lines, form)} />
        </pre>
      )}
      {isCut && (
        <button type="button" onClick={() => setBytesMax(bytesMax + 4 * stepBytes)}>
          Show more ({formatBytes(value.length)} in total)
        </button>
      )}
    </div>
  );
}
