/** The dialog that creates a key. It never overwrites an existing one. */
import { useState } from "preact/hooks";
import { type ByteString, utf8Bytes } from "../lib/byte-string.ts";
import { bytesOfShown, shownText } from "../lib/shown-text.ts";
import { Dialog, TextField } from "../ui/index.ts";
import { ConflictError } from "./conflict-error.ts";
import type { KeySpace, Lifetime } from "./key-space.ts";
import { LifetimeField } from "./lifetime-field.tsx";

/** The props of `NewKey`: where to create the key, and a callback to call once it is created. */
export interface NewKeyOptions {
  readonly space: KeySpace;
  /** The initial content of the name field. */
  readonly prefix: ByteString;
  readonly onCreated: (key: ByteString) => void;
  readonly onClose: () => void;
}

/** The form in which the user creates a key, by entering its name and value. */
export function NewKey({ space, prefix, onCreated, onClose }: NewKeyOptions) {
  const [name, setName] = useState(shownText(prefix));
  const [value, setValue] = useState("");
  const [lifetime, setLifetime] = useState<Lifetime>("always");
  const create = async () => {
    const key = space.name === "v2" ? v2PathOf(bytesOfShown(name)) : bytesOfShown(name);
    await space.write({ key, value: utf8Bytes(value), seen: undefined, lifetime }).catch((error: unknown) => {
      throw error instanceof ConflictError ? new Error("This key already exists. Nothing was changed.") : error;
    });
    onCreated(key);
  };
  return (
    <Dialog title={`New key in ${space.name}`} action="Create" onSubmit={create} onClose={onClose}>
      <TextField label="Name" required spellcheck={false} value={name} onText={setName} />
      <label>
        Value
        <textarea rows={8} spellcheck={false} value={value} onInput={(event) => setValue(event.currentTarget.value)} />
      </label>
      <LifetimeField hasOne={false} lifetime={lifetime} onChange={setLifetime} />
    </Dialog>
  );
}

/** Returns the path under which v2 lists a key with this name. Throws if the name is not that of a key. */
function v2PathOf(name: ByteString): ByteString {
  const parts = name.split("/").filter((part) => part !== "");
  if (name.endsWith("/")) throw new Error("Add the key's name after the last slash.");
  if (parts.some((part) => part === "." || part === ".."))
    throw new Error('A v2 name cannot have "." or ".." as a part.');
  return `/${parts.join("/")}`;
}
