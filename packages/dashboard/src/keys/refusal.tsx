/** Explains why keys cannot be listed, and links to those that the user may read. */
import { type Permission, RequestError } from "../api/index.ts";
import { endOfPrefix } from "../lib/byte-string.ts";
import { ErrorNotice, KeyText, useApp } from "../ui/index.ts";
import type { GoToKeys, KeySpace } from "./key-space.ts";
import { V2Login } from "./v2-login.tsx";

/** The props of `Refusal`: the error to show, and callbacks for the actions that can resolve it. */
export interface RefusalOptions {
  readonly space: KeySpace;
  readonly error: unknown;
  readonly onV2Login: (login: string) => void;
  readonly onGo: GoToKeys;
}

/** Explains why keys cannot be listed, and links to readable ones. v2 needs a separate login. */
export function Refusal({ space, error, onV2Login, onGo }: RefusalOptions) {
  const { permissions } = useApp();
  const failure = error instanceof RequestError ? error.failure : undefined;
  if (space.name === "v2" && failure === "login")
    return <V2Login isRejected={space.hasV2Login === true} onLogin={onV2Login} />;
  const ranges = space.name === "v3" && failure === "forbidden" ? permissions.readable : [];
  return ranges.length > 0 ? <Readable ranges={ranges} onGo={onGo} /> : <ErrorNotice error={error} />;
}

/** Lists the ranges that a user with limited permissions may read. */
function Readable({ ranges, onGo }: { readonly ranges: readonly Permission[]; readonly onGo: GoToKeys }) {
  return (
    <div>
      <p>You have read access to:</p>
      <ul class="plain">
        {ranges.map(({ key, rangeEnd }) => (
          <li key={`${key} ${rangeEnd}`}>
            <button type="button" class="link" onClick={() => onGo(rangeEnd === "" ? { key } : { prefix: key })}>
              <KeyText bytes={key} />
            </button>
            {rangeEnd !== "" && rangeEnd !== endOfPrefix(key) && (
              <>
                {" "}
                up to <KeyText bytes={rangeEnd} />
              </>
            )}
          </li>
        ))}
      </ul>
    </div>
  );
}
