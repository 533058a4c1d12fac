/**
 * Runs `etcdctl` inside the calling process, for tests of many command lines. Input is parsed by the same code as in a
 * real process.
 */
import { joined } from "@etcd-ts/proto";
import { Input, NodeShell } from "../adapters/index.ts";
import { ExitError, type Piece } from "../ports/index.ts";
import { runEtcdctl } from "../run-etcdctl.ts";
import { bytesOf, textOf } from "../text/index.ts";

/**
 * The arguments, environment variables and standard input of one `etcdctl` run. Each is given as bytes or as a string.
 */
export interface CommandLine {
  readonly args: readonly Piece[];
  readonly env?: Readonly<Record<string, Piece>>;
  readonly stdin?: Piece;
  /** Whether standard input stays open after its content, like a terminal. */
  readonly keepsStdinOpen?: boolean;
}

/** Holds the output and the exit code of a command line. */
export interface Outcome {
  readonly code: number;
  readonly stdout: Uint8Array;
  readonly stderr: string;
}

const asText = (piece: Piece): string => (typeof piece === "string" ? piece : textOf(piece));
const asBytes = (piece: Piece): Uint8Array => (typeof piece === "string" ? bytesOf(piece) : piece);
/** Maximum duration of a `sleep`. It shortens delays such as the grace period before a range is deleted. */
const sleepMaxMs = 10;

/** Runs one command line to completion. Rejects if a real process would have crashed. */
export async function runInProcess({ args, env = {}, stdin = "", keepsStdinOpen }: CommandLine): Promise<Outcome> {
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield asBytes(stdin);
    if (keepsStdinOpen === true) await new Promise(() => {});
  }

  const input = new Input(chunks);
  const stdout: Uint8Array[] = [];
  let stderr = "";
  const real = new NodeShell();
  const overrides: Partial<NodeShell> = {
    words: args.map(asText),
    env: Object.fromEntries(Object.entries(env).map(([name, value]) => [name, asText(value)])),
    out: (piece) => void stdout.push(asBytes(piece)),
    err: (piece) => {
      stderr += asText(piece);
    },
    readInput: () => input.readAll(),
    inputChunks: () => input.chunks(),
    readLine: () => input.readLine(),
    promptSecret: (prompt, stream = "out") => input.readSecret(() => overrides[stream]?.(`${prompt}\n`)),
    onInterrupt: () => () => {},
    sleep: (ms, signal) => real.sleep(Math.min(ms, sleepMaxMs), signal),
  };

  let code: number;
  try {
    code = await runEtcdctl(Object.assign(new NodeShell(), overrides));
  } catch (error) {
    if (!(error instanceof ExitError)) throw error;
    if (error.message !== "") stderr += `Error: ${error.message}\n`;
    code = error.exitCode;
  }

  return { code, stdout: joined(stdout), stderr };
}
