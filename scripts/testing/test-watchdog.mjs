// Loaded before every test file, to end a test process that is still running after the timeout. Node 20 ends such a
// process itself. In Node 26, `--test-timeout` only fails the test, and a socket or a loop that the test leaves behind
// would block the run forever.

/** Whether a variable such as `SPACE_SEEDS` asks for a long run. */
const hasMoreSeeds = Object.keys(process.env).some((name) => name.endsWith("_SEEDS"));

/** Maximum duration of a test, and in Node 20 of a test file. */
export const testTimeoutMs = (hasMoreSeeds ? 12 * 60 : Number(process.env.TEST_TIMEOUT_MINUTES ?? 15)) * 60_000;

/**
 * Time that the process may run beyond the test timeout before it is ended, so that Node can first report which test
 * has timed out.
 */
const graceMs = 60_000;

// Node sets this variable in the process of a test file, but not in the runner's.
if (process.env.NODE_TEST_CONTEXT !== undefined) {
  const watchdog = setTimeout(() => {
    console.error(`${process.argv[1]} did not exit. Still active: ${process.getActiveResourcesInfo().join(", ")}`);
    process.exit(1);
  }, testTimeoutMs + graceMs);

  watchdog.unref();
}
