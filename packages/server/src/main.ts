/**
 * The `etcd` process: reads its configuration, starts the server, stops it on SIGTERM or SIGINT. Exit codes: 0 after a
 * graceful shutdown, 1 when it could not start or continue and after a second signal, 2 for a mistyped command line
 * (1 with `etcd gateway`) and after SIGQUIT.
 */
import type { EventEmitter } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { isatty } from "node:tty";
import {
  defaultHost,
  handleDaemonSignals,
  installedPage,
  lowerV8ThreadPriority,
  NodeClock,
  NodeDisk,
  NodeRandom,
  notifyServiceManager,
  openProcessMemory,
  PinoLogger,
  PromMetrics,
  parseYaml,
  platform,
  retainNativeLibraries,
  type ServiceState,
  watchDescriptors,
} from "./adapters/index.ts";
import {
  leaveCluster,
  logConfiguration,
  olderMetricNames,
  type Running,
  type RunningServer,
  readyText,
  runServer,
  StatefulSetPod,
  startGateway,
  startingText,
  startLegacyMachine,
  startServer,
} from "./composition/index.ts";
import {
  type GatewayConfig,
  gatewayUsage,
  isLegacy,
  type PodConfig,
  parseConfig,
  parseGatewayCommand,
  readPodConfig,
  type ServerConfig,
} from "./config/index.ts";
import type { LogLevel } from "./ports/index.ts";

// The bundle of this file is also the embedded server, so that the package holds the server's code only once.
export * from "./index.ts";

/** How long in-flight calls may take during a graceful shutdown. */
const stopGraceMs = 5_000;
/**
 * Maximum time that in-flight requests get to finish after the member has failed. It is short because those that can
 * complete do so at once.
 */
const failGraceMs = 500;
/** The delay before the `settled` event, which lets a new process serve its first requests before V8 is tuned. */
const settledMs = 1_000;
/** The time within which a repeated SIGINT is the same Ctrl-C: the terminal sends one, and npm forwards another. */
const forwardedSignalMs = 1_000;
const releaseVersion = "3.7.1";

/** Returns the version and commit that the build wrote next to this program's bundle. */
function readBuild(): { readonly version: string; readonly commit: string } {
  const file = new URL("build.json", import.meta.url);
  return existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : { version: "unknown", commit: "unknown" };
}

const build = readBuild();

/** Runs the `etcd` command with the arguments of this process. */
export async function main({ isNpmStart = false } = {}): Promise<void> {
  if (process.argv[2] === "gateway") return runGateway(process.argv.slice(3));
  if (process.argv[2] !== "statefulset") return runCommandLine(process.argv.slice(2), { isNpmStart });

  let pod: PodConfig;
  try {
    pod = readPodConfig(process.env);
  } catch (error) {
    process.stderr.write(`${reasonOf(error)}\n`);
    process.exitCode = 2;
    return;
  }
  return runCommandLine([...pod.flags, ...process.argv.slice(3)], { pod });
}

async function runCommandLine(
  words: readonly string[],
  { pod, isNpmStart = false }: { pod?: PodConfig; isNpmStart?: boolean },
): Promise<void> {
  const { leaving, argv } = splitLeave(words);
  const { version, commit } = build;
  const parsed = parseConfig({
    argv,
    env: process.env,
    readFile: (path) => readFileSync(path),
    parseYaml,
    defaultHost: defaultHost(),
    isTerminal: isatty(1) && isatty(2),
    isNpmStart,
    build: {
      version: releaseVersion,
      ownVersion: version,
      gitSha: commit,
      nodeVersion: process.version,
      ...platform,
    },
  });
  if ("help" in parsed) return void process.stdout.write(parsed.help);
  if ("version" in parsed) return void process.stdout.write(parsed.version);
  if (parsed.ok) return leaving === undefined ? run(parsed, pod) : runLeave(parsed.config, leaving);
  process.stderr.write(`${parsed.error}\n${parsed.usage ?? ""}`);
  process.exitCode = parsed.exitCode;
}

/** Runs the server until it is stopped, its member is removed, or it fails. */
async function run(parsed: { config: ServerConfig; warnings: readonly string[] }, inPod?: PodConfig): Promise<void> {
  let { config } = parsed;
  const log = openLog(config.log);
  if (log === undefined) return;
  const greets = config.log.format === "terminal";
  if (greets) log.print(startingText(config, build.version));
  for (const warning of parsed.warnings) log.warn(warning);
  logConfiguration(log, config, { runtime: process.version, ...platform });
  switchLevelOnSignal(log, config.log.level);
  let metrics = openMetrics(config);
  const clock = new NodeClock();
  const disk = new NodeDisk({ syncs: !config.unsafeNoFsync });
  const ports = { clock, random: new NodeRandom(), disk, log, memory: openProcessMemory(config.memoryLimit, log) };
  const tell = (state: ServiceState) => notifyServiceManager(state, { socket: process.env["NOTIFY_SOCKET"], log });
  const pod = inPod && new StatefulSetPod(inPod, config, { ...ports, metrics });
  let server: (Running & Partial<RunningServer>) | undefined;
  handleDaemonSignals(() => ({ ...build, ...describeMember(server?.member) }));
  const stop = async ({ graceMs, exitCode }: { graceMs: number; exitCode: number }) => {
    try {
      await server?.stop(graceMs);
    } finally {
      process.exit(exitCode);
    }
  };
  const shutDown = () => void stop({ graceMs: stopGraceMs, exitCode: 0 });
  stopOnSignals(log, () => {
    tell("STOPPING=1");
    void (pod === undefined ? shutDown() : pod.leaveIfSurplus().finally(shutDown));
  });
  const onFatal = (error: Error) => {
    log.error("fatal error; shutting down", { error: reasonOf(error) });
    // Force an exit, so that a hung disk cannot keep a failed member's process alive.
    clock.setTimer(2 * failGraceMs, () => process.exit(1));
    void stop({ graceMs: failGraceMs, exitCode: 1 });
  };

  let startCount = 0;
  const start = () => {
    server = undefined;
    if (startCount++ > 0) metrics = openMetrics(config);
    const versions = { runtime: process.version, ownVersion: build.version };
    const parts = { config, ports: { ...ports, metrics }, log, metrics, ...versions, onFatal };
    return isLegacy(config.compat) ? startLegacyMachine(parts) : startServer(parts);
  };

  let wasReady = false;
  const onReady = (started: Running) => {
    server = started;
    if (server.member !== undefined) void pod?.watch(server.member);
    clock.setTimer(settledMs, () => metrics.observeProcess());
    if (wasReady) return;
    wasReady = true;
    tell("READY=1");
    const { clientAddresses: addresses, hasLegacyPorts } = server;
    if (greets) log.print(readyText(config, { addresses, hasLegacyPorts, etcdctl: findEtcdctl() }));
    tuneProcess(ports);
  };

  try {
    retainInstallation();
    if (pod !== undefined) config = await pod.prepare(shutDown);
    // A removed member exits with 0, so that a supervisor does not start it again.
    if ((await runServer(start, onReady)) === "removed") shutDown();
  } catch (error) {
    log.error("failed to start etcd", { error: reasonOf(error) });
    process.exit(1);
  }
}

/** Returns how to run `etcdctl` from the working directory, which may be a clone, an archive or an npm project. */
function findEtcdctl(): string {
  return ["./etcdctl", "bin/etcdctl", "node_modules/.bin/etcdctl"].find(existsSync) ?? "etcdctl";
}

/** Prepares a process that has begun to serve for a long run. */
function tuneProcess({ clock, log }: { clock: NodeClock; log: PinoLogger }): void {
  watchDescriptors({ clock, log });
  lowerV8ThreadPriority();
  // `bin/launch.cjs` tunes V8 for a long-running process on this event.
  clock.setTimer(settledMs, () => (process as EventEmitter).emit("settled"));
}

/**
 * Loads the installed files that a member would otherwise open much later, so that an upgrade can delete them while it
 * runs.
 */
function retainInstallation(): void {
  retainNativeLibraries();
  installedPage.load();
}

/** Returns the state of a member for the diagnostics of SIGQUIT. */
function describeMember(member: RunningServer["member"] | undefined): object {
  if (member === undefined) return {};

  return {
    "local-member-id": member.memberId.toString(16),
    "leader-id": member.leaderId.toString(16),
    term: member.term,
    "applied-index": member.appliedIndex,
    "pending-requests": member.requests.pendingCount,
  };
}

function openMetrics(config: ServerConfig): PromMetrics {
  const metrics = new PromMetrics({ process: true, olderNames: olderMetricNames(config) });
  const help = "The version and commit of etcd-ts, as labels. Always 1.";
  metrics.gauge({ name: "etcd_ts_build_info", help, labels: build }).set(1);
  return metrics;
}

/** Opens the log's outputs; on failure, prints the reason to stderr, sets the exit code to 1 and returns undefined. */
function openLog(options: ServerConfig["log"]): PinoLogger | undefined {
  try {
    return new PinoLogger(options);
  } catch (error) {
    process.stderr.write(`cannot open --log-outputs: ${reasonOf(error)}\n`);
    process.exitCode = 1;
    return undefined;
  }
}

/** Each SIGUSR2 toggles between the level of `--log-level` and `debug`, for debugging a running member. */
function switchLevelOnSignal(log: PinoLogger, level: LogLevel): void {
  let isDebugging = false;
  process.on("SIGUSR2", () => {
    isDebugging = !isDebugging;
    const now = isDebugging ? "debug" : level;
    log.setLevel("info");
    log.info("log level changed", { "log-level": now });
    log.setLevel(now);
  });
}

/** Splits `leave NAME… FLAGS` into the members and the flags. `leaving` is undefined for any other command line. */
function splitLeave(words: readonly string[]): { leaving: string[] | undefined; argv: readonly string[] } {
  if (words[0] !== "leave") return { leaving: undefined, argv: words };
  const firstFlag = words.findIndex((word) => word.startsWith("-"));
  const end = firstFlag < 0 ? words.length : firstFlag;
  return { leaving: words.slice(1, end), argv: words.slice(end) };
}

/** Runs `etcd leave`. It logs to stderr, because the configured outputs belong to the running member. */
async function runLeave(config: ServerConfig, members: readonly string[]): Promise<void> {
  const log = new PinoLogger({ level: "info", format: config.log.format, outputs: ["stderr"] });
  const ports = { clock: new NodeClock(), disk: new NodeDisk(), metrics: new PromMetrics({ process: false }), log };
  try {
    await leaveCluster({ config, ...ports }, members);
  } catch (error) {
    log.error("failed to leave the cluster", { error: reasonOf(error) });
    process.exit(1);
  }
  process.exit(0);
}

/** Runs `etcd gateway …`, which needs no data directory and no member. */
async function runGateway(words: readonly string[]): Promise<void> {
  const log = new PinoLogger({ level: "info", format: "json", outputs: ["stderr"] });
  let config: GatewayConfig | "help";
  try {
    config = parseGatewayCommand(words, (line) => log.warn(line));
  } catch (error) {
    process.stderr.write(`Error: ${reasonOf(error)}\n${gatewayUsage}`);
    process.exitCode = 1;
    return;
  }
  if (config === "help") return void process.stdout.write(gatewayUsage);
  const tell = (state: ServiceState) => notifyServiceManager(state, { socket: process.env["NOTIFY_SOCKET"], log });
  handleDaemonSignals();
  try {
    const gateway = await startGateway(config, { clock: new NodeClock(), random: new NodeRandom(), log });
    stopOnSignals(log, () => {
      tell("STOPPING=1");
      void gateway.close().finally(() => process.exit(0));
    });
    tell("READY=1");
  } catch (error) {
    log.error("failed to start the gateway", { error: reasonOf(error) });
    process.exit(1);
  }
}

/**
 * The first signal starts a graceful shutdown, or aborts a startup that is still waiting. A second signal exits
 * immediately, which loses no acknowledged write. Without these handlers, PID 1 of a container would ignore signals
 * during startup.
 */
function stopOnSignals(log: PinoLogger, onStop: () => void): void {
  const clock = new NodeClock();
  let firstMs: number | undefined;
  for (const signal of ["SIGTERM", "SIGINT"] as const) {
    process.on(signal, () => {
      if (signal === "SIGINT" && firstMs !== undefined && clock.nowMs() - firstMs < forwardedSignalMs) return;

      const isStopping = firstMs !== undefined;
      log.info(isStopping ? "received signal again; exiting" : "received signal; shutting down", { signal });
      if (isStopping) process.exit(1);
      firstMs = clock.nowMs();
      onStop();
    });
  }
}

/** Returns an error's message followed by that of its cause, unless the first message already contains the second. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const cause = error.cause === undefined ? "" : reasonOf(error.cause);
  return cause === "" || error.message.includes(cause) ? error.message : `${error.message}: ${cause}`;
}
