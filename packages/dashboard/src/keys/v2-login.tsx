/** The login form for the v2 API, which has its own users and requires the password with every request. */
import { useState } from "preact/hooks";
import { utf8Bytes } from "../lib/byte-string.ts";
import { Notice, TextField } from "../ui/index.ts";

interface V2LoginOptions {
  /** Whether the member has rejected the previous login. v2 does not say why. */
  readonly isRejected: boolean;
  readonly onLogin: (authorization: string) => void;
}

/** Prompts for a v2 user and password, and passes them to `onLogin` as a Basic `Authorization` header. */
export function V2Login({ isRejected, onLogin }: V2LoginOptions) {
  const [name, setName] = useState("");
  const [password, setPassword] = useState("");
  return (
    <form
      class="stack"
      onSubmit={(event) => {
        event.preventDefault();
        onLogin(`Basic ${btoa(utf8Bytes(`${name}:${password}`))}`);
      }}
    >
      <p>
        Log in as a v2 user or, if v2 authentication is off, as a v3 user with the role root. This login ends when you
        leave the page.
      </p>
      <TextField label="User" value={name} autocomplete="username" onText={setName} />
      <TextField
        label="Password"
        type="password"
        autocomplete="current-password"
        value={password}
        onText={setPassword}
      />
      {isRejected && <Notice state="bad">Wrong user or password, or the user may not read this prefix.</Notice>}
      <button type="submit" class="primary">
        Log in to v2
      </button>
    </form>
  );
}
