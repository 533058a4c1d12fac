/** Two values beside each other in time: lines that went, lines that came, and some around them. */

import { aroundChanges, compareLines } from "@etcd-ts/data";
import { useMemo } from "preact/hooks";
import type { ByteString } from "../lib/byte-string.ts";
import { counted } from "../lib/format.ts";
import { SecretGuard } from "./kubernetes-view.tsx";
import { formsOf, type ValueForm, valueLines } from "./value-view.tsx";

const signs = { same: " ", removed: "−", added: "+" };
const words = { same: "", removed: "removed: ", added: "added: " };
/** Lines to show; nobody reads more of a difference. */
const linesMax = 2_000;

/** Shows what became of a value; `before` is undefined where there was none. */
export function DifferenceView({
  before,
  after,
}: {
  readonly before: ByteString | undefined;
  readonly after: ByteString;
}) {
  const lines = useMemo(() => {
    const form = commonForm(before ?? after, after);
    const old = before === undefined ? "" : valueLines(before, form);
    const compared = compareLines(old, valueLines(after, form));
    return aroundChanges(before === undefined ? compared.filter(({ kind }) => kind !== "removed") : compared);
  }, [before, after]);
  if (before === after) return <p class="empty">This revision did not change the value.</p>;
  return (
    <SecretGuard values={[before ?? "", after]}>
      <pre class="difference">
        {lines.slice(0, linesMax).map((line, at) => {
          if (line.kind === "skipped") return <div class="skipped">{counted(line.count, "unchanged line")}</div>;
          return (
            <div key={at} class={line.kind}>
              <span aria-hidden="true">{signs[line.kind]} </span>
              <span class="unseen">{words[line.kind]}</span>
              {line.text}
            </div>
          );
        })}
        {lines.length > linesMax && <div class="skipped">diff truncated</div>}
      </pre>
    </SecretGuard>
  );
}

/** Returns the best form that both values have. */
function commonForm(one: ByteString, other: ByteString): ValueForm {
  const forms = formsOf(other);
  return formsOf(one).find((form) => forms.includes(form)) ?? "hex";
}
