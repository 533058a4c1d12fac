import assert from "node:assert/strict";
import { test } from "node:test";
import { NodeShell } from "../adapters/index.ts";
import { ExitError, type Shell } from "../ports/index.ts";
import { runEtcdctl } from "./etcdctl.ts";

// Not a unit test: the client really tries to connect, to a Unix socket that cannot exist.
const openTransport: Shell["openTransport"] = (tls) => new NodeShell().openTransport(tls);

test("a watch reports once that no member is reachable, and keeps retrying", async () => {
  const complaints: string[] = [];
  let triesLeft = 3;
  const shell: Partial<Shell> = {
    words: ["watch", "a", "--endpoints", "unix:///dev/null/nobody"],
    env: {},
    isTerminal: false,
    err: (piece) => complaints.push(String(piece)),
    openTransport: () => ({
      connect() {
        if (triesLeft-- > 0) return Promise.reject(new Error("ENOTDIR"));
        throw new Error("enough");
      },
    }),
  };
  await runEtcdctl(shell as Shell).catch(() => {});
  assert.equal(triesLeft, -1);
  assert.match(
    complaints.join(""),
    /^Warning: the watch was interrupted, and tries to resume: .*ENOTDIR.*\n[^\n]*enough/,
  );
});

test("a command that times out logs why the members were unreachable", async () => {
  const complaints: string[] = [];
  const shell: Partial<Shell> = {
    words: ["get", "a", "--endpoints", "unix:///dev/null/nobody", "--command-timeout", "50ms"],
    env: {},
    isTerminal: false,
    err: (piece) => complaints.push(String(piece)),
    openTransport,
  };
  await assert.rejects(runEtcdctl(shell as Shell), { exitCode: 1, message: "context deadline exceeded" });
  assert.match(complaints.join(""), /^Warning: the last attempt at unix:.*nobody failed: .*ENOTDIR.*\n$/);
});

const done = (): Promise<void> => Promise.resolve();

for (const command of ["endpoint health", "endpoint status", "snapshot save backup.db"]) {
  test(`\`${command}\` asks for the password once`, async () => {
    const prompts: string[] = [];
    const shell: Partial<Shell> = {
      words: [
        ...command.split(" "),
        "--user",
        "root",
        "--endpoints",
        "unix:///dev/null/nobody",
        "--command-timeout",
        "50ms",
      ],
      env: {},
      isTerminal: false,
      out: () => {},
      err: () => {},
      elapsedMs: () => 0,
      promptSecret: (prompt) => {
        prompts.push(prompt);
        return Promise.resolve("secret");
      },
      createFile: () => Promise.resolve({ write: done, finish: done, close: done }),
      removeFile: done,
      openTransport,
    };
    await assert.rejects(runEtcdctl(shell as Shell), ExitError);
    assert.deepEqual(prompts, ["Password: "]);
  });
}
