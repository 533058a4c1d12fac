/** Tests a member whose standard streams are a terminal. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { bin, eventually, freePorts, Program, skipWithout } from "../../harness/index.ts";
import { freshDirectory, memberFlagsAt } from "./start-member.ts";

/** Runs its arguments on a pseudo-terminal, which a child process closes after it has printed the first line. */
const briefTerminal = `
import os, sys
screen, terminal = os.openpty()
if os.fork() == 0:
    os.close(terminal)
    with open(screen) as lines: first = lines.readline()
    print(first, end="")
else:
    for stream in range(3): os.dup2(terminal, stream)
    os.execv(sys.argv[1], sys.argv[1:])
`;

/** The last step of `npm start`, without the build. */
const npmStart = 'require(process.argv[1])("etcd", { isNpmStart: true })';

const starts = [
  { prints: "its JSON log", command: [bin("etcd")], firstLine: /^\{"level"/ },
  { prints: "a greeting", command: [process.execPath, "-e", npmStart, bin("launch.cjs")], firstLine: /^etcd-ts / },
];

const skip = skipWithout("python3");

for (const { prints, command, firstLine } of starts) {
  test(`a member that prints ${prints} on a terminal outlives it, and still shuts down gracefully`, {
    skip,
  }, async (t) => {
    const [port] = await freePorts(1);
    const url = `http://127.0.0.1:${port}`;
    using etcd = new Program(["python3", "-c", briefTerminal, ...command, ...memberFlagsAt(freshDirectory(t), url)]);

    assert.match(await etcd.until("the first line", () => etcd.stdout || undefined), firstLine);
    await eventually("the member is healthy", async () => (await fetch(`${url}/health`)).ok || undefined);
    assert.deepEqual(await etcd.kill("SIGTERM"), { code: 0, signal: null });
  });
}
