/** The diff of two values: removed and added lines, with some context. */

import { aroundChanges, compareLines, withoutManagedFields } from "@etcd-ts/data";
import { useMemo } from "preact/hooks";
import type { ByteString } from "../lib/byte-string.ts";
import { counted } from "../lib/format.ts";
import { ColouredText } from "./coloured-text.tsx";
import { SecretGuard } from "./kubernetes-view.tsx";
import { formsOf, languageOf, type ReadableValue, useReadable, type ValueForm, valueLines } from "./value-forms.ts";

const signs = { same: " ", removed: "−", added: "+" };
const words = { same: "", removed: "removed: ", added: "added: " };
/** Maximum number of diff lines to show. */
const linesMax = 2_000;

interface DifferenceOptions {
  readonly name: ByteString;
  /** Undefined if the key did not exist. */
  readonly before: ByteString | undefined;
  readonly after: ByteString;
}

/** Shows how the value of the key `name` changed. */
export function DifferenceView({ name, before, after }: DifferenceOptions) {
  const [earlier, later] = useReadable([before ?? "", after]);
  const { lines, language, hidesManagedFields } = useMemo(
    () => diffOf(before === undefined ? undefined : earlier, later!),
    [before, earlier, later],
  );

  if (before === after) return <p class="empty">This revision did not change the value.</p>;
  return (
    <SecretGuard name={name} values={[before ?? "", after]}>
      <pre class="difference">
        {lines.slice(0, linesMax).map((line, at) => {
          if (line.kind === "skipped") return <div class="skipped">{counted(line.count, "unchanged line")}</div>;
          return (
            <div key={at} class={line.kind}>
              <span aria-hidden="true">{signs[line.kind]} </span>
              <span class="unseen">{words[line.kind]}</span>
              <ColouredText text={line.text} language={language} />
            </div>
          );
        })}
        {lines.length > linesMax && <div class="skipped">diff truncated</div>}
      </pre>
      {hidesManagedFields && <p class="hint">metadata.managedFields is not shown.</p>}
    </SecretGuard>
  );
}

/**
 * Returns the diff of two values, in the most preferred `ValueForm` that both support and in which they differ; by
 * default in hex.
 */
function diffOf(before: ReadableValue | undefined, after: ReadableValue) {
  const formsBefore = formsOf(before ?? after);
  const differs = (form: ValueForm) => before === undefined || valueLines(before, form) !== valueLines(after, form);
  const form = formsOf(after).find((one) => formsBefore.includes(one) && differs(one)) ?? "hex";

  const whole = [before === undefined ? "" : valueLines(before, form), valueLines(after, form)] as const;

  // Leave out the managedFields of a Kubernetes object, unless nothing else has changed.
  const short = whole.map(withoutManagedFields);
  const [earlier = "", text = ""] = short[0] === short[1] ? whole : short;
  const compared = compareLines(earlier, text);
  const lines = aroundChanges(before === undefined ? compared.filter(({ kind }) => kind !== "removed") : compared);
  return { lines, language: languageOf(text, form), hidesManagedFields: text !== whole[1] || earlier !== whole[0] };
}
