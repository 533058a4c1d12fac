/** Shows each permission as a sentence with its access type and key range. */
import type { ComponentChildren } from "preact";
import type { Permission } from "../api/index.ts";
import { endOfPrefix } from "../lib/byte-string.ts";
import { KeyText } from "../ui/index.ts";

const verbs = { read: "read", write: "write", readwrite: "read and write" };

/** Lists permissions; `actions` may add a button to each. */
export function PermissionList({
  permissions,
  actions,
}: {
  readonly permissions: readonly Permission[];
  readonly actions?: (permission: Permission) => ComponentChildren;
}) {
  if (permissions.length === 0) return <span class="hint">no keys</span>;
  return (
    <ul class="plain">
      {permissions.map((one) => (
        <li key={`${one.key} ${one.rangeEnd}`}>
          {verbs[one.kind]} <Keys permission={one} /> {actions?.(one)}
        </li>
      ))}
    </ul>
  );
}

function Keys({ permission: { key, rangeEnd } }: { readonly permission: Permission }) {
  if (rangeEnd === "") return <KeyText bytes={key} />;
  const isOpen = rangeEnd === "\0";
  if (isOpen && (key === "\0" || key === "")) return <>all keys</>;
  if (!isOpen && endOfPrefix(key) === rangeEnd)
    return (
      <>
        <KeyText bytes={key} />
        <span class="hint"> (prefix)</span>
      </>
    );
  return (
    <>
      <KeyText bytes={key} /> {isOpen ? "and all later keys" : <>up to {<KeyText bytes={rangeEnd} />}</>}
    </>
  );
}
