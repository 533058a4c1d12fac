/** Prompts for a name and a password when authentication is enabled. */
import { useState } from "preact/hooks";
import { ErrorNotice, TextField, useApp, useRequest, useSubmit } from "../ui/index.ts";
import { QuorumNotice } from "./quorum-notice.tsx";
import type { Session } from "./use-session.ts";

/** The props of `LoginView`: the session to log in to, and `onDone`, which is called after the login. */
export interface LoginViewOptions {
  readonly session: Session;
  readonly onDone: () => void;
}

/** The login form. If the user was logged in before, it also reports that the session has expired. */
export function LoginView({ session, onDone }: LoginViewOptions) {
  const [name, setName] = useState(session.userName ?? "");
  const [password, setPassword] = useState("");
  const { error, isBusy, submit } = useSubmit(() => session.logIn(name, password), onDone);
  const { connection } = useApp();
  const title = useRequest((signal) => connection.ask<{ title?: string }>("api/quorum", { signal })).value?.title;
  return (
    <form class="login stack" onSubmit={submit}>
      <h1>
        Log in
        {title !== undefined && (
          <>
            {" "}
            to <bdi>{title}</bdi>
          </>
        )}
      </h1>
      <QuorumNotice />
      <p>
        {session.userName === undefined
          ? "This cluster requires authentication."
          : "Your session has expired. Log in again to continue."}
      </p>
      <TextField label="User" required autocomplete="username" value={name} onText={setName} />
      <TextField
        label="Password"
        type="password"
        required
        autocomplete="current-password"
        value={password}
        onText={setPassword}
      />
      <ErrorNotice error={error} state="bad" />
      <button type="submit" class="primary" disabled={isBusy}>
        Log in
      </button>
    </form>
  );
}
