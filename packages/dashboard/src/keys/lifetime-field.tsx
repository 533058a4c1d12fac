/** The form field for a key's TTL: a choice and a number of seconds. */
import type { Lifetime } from "./key-space.ts";

/**
 * The props of `LifetimeField`: the selected TTL and its change handler. `hasOne` means that the key already has a TTL,
 * which the user may keep.
 */
export interface LifetimeFieldOptions {
  readonly hasOne: boolean;
  readonly lifetime: Lifetime;
  readonly onChange: (lifetime: Lifetime) => void;
}

const secondsAtFirst = 60;

/** Lets the user choose a key's TTL. */
export function LifetimeField({ hasOne, lifetime, onChange }: LifetimeFieldOptions) {
  const kind = typeof lifetime === "number" ? "seconds" : lifetime === "keep" && !hasOne ? "always" : lifetime;
  return (
    <span class="lifetime">
      <select
        aria-label="Time to live (TTL)"
        value={kind}
        onChange={({ currentTarget: { value } }) =>
          onChange(value === "seconds" ? secondsAtFirst : (value as Lifetime))
        }
      >
        {hasOne && <option value="keep">Keep the current TTL</option>}
        <option value="always">No TTL</option>
        <option value="seconds">TTL in seconds:</option>
      </select>
      {typeof lifetime === "number" && (
        <input
          type="number"
          aria-label="TTL in seconds"
          min={1}
          required
          defaultValue={lifetime}
          onInput={(event) => onChange(Math.max(1, Math.round(event.currentTarget.valueAsNumber) || 1))}
        />
      )}
    </span>
  );
}
