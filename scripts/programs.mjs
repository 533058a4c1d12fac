// The benchmarks of `npm run bench -- NAME` and the suites of `npm run suite -- NAME`.
// Options that are not listed here are described in the program's own file.

import { join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import { build, install, root, testFiles, testFolders } from "./setup.mjs";
import { runInNamespaces } from "./testing/in-namespaces.mjs";
import { kindOf, quickKinds } from "./testing/test-kinds.mjs";

const etcd = join(root, "bin/etcd");

/**
 * Returns a program that builds, then passes the module at `path` to `start`. It exits with the code that `start`
 * returns, or 0.
 */
function compiled(path, start = ({ main }, args) => main(args, etcd)) {
  return async (args) => {
    install();
    build();
    process.exit(await start(await import(pathToFileURL(join(root, path))), args));
  };
}

/**
 * Returns a program that builds, then runs the suite at `path` in its own namespaces, where it can partition the
 * network.
 */
function isolated(path) {
  return async (args) => {
    install();
    build();
    process.exit(await runInNamespaces(pathToFileURL(join(root, path)).href, args));
  };
}

/**
 * Returns a program that runs a script in `testing/`. The script reads `process.argv` and builds the project itself.
 */
function script(name) {
  return async (args) => {
    const path = join(root, "scripts/testing", name);
    process.argv.splice(1, process.argv.length, path, ...args);
    await import(pathToFileURL(path));
  };
}

/** Returns the compiled files of `npm test` and of the server's simulations, relative to the repository's root. */
function mutantTests() {
  const simulations = testFiles(["packages/server/dist"]).filter((file) => kindOf(file) === "simulation");
  const files = [...testFiles(testFolders()).filter((file) => quickKinds.includes(kindOf(file))), ...simulations];
  return files.map((file) => relative(root, file));
}

/** The benchmarks and test suites that scripts/run.mjs can run, by kind and name. */
export const programs = {
  bench: {
    // [--quick] [--json FILE] [--only LOAD…] [--rounds N] [--seconds N] [--keys N] [--exec BINARY]
    compare: compiled("bench/dist/speed/main.js"),
    // [--seconds N] [--rounds N]
    counters: compiled("bench/dist/features/counters.js"),
    // [--other BINARY] [--keys N]
    browse: compiled("bench/dist/features/browse.js"),
    backup: compiled("bench/dist/features/backup-cost.js", ({ main }, args) => main(args, join(root, "bin"))),
    // [--etcd BINARY] [--benchmark BINARY] [--only LOAD,…] [--rounds N] [--exec BINARY]
    budgets: compiled("bench/dist/speed/budgets/main.js"),
    // [SECONDS]
    clients: compiled("bench/dist/tools/client-race.js", ({ raceClients }, [seconds = 5]) =>
      raceClients(etcd, Number(seconds)),
    ),
    // [--keys N] [--go-etcdctl BINARY] [--exec BINARY]
    data: compiled("bench/dist/tools/data-tools.js"),
    // [--etcd BINARY] [--kubernetes] [--rounds N] [--seconds N] [--no-warm] [--exec BINARY]
    day: compiled("bench/dist/speed/day/main.js"),
    // [--keys N] [--leased N]
    delete: compiled("bench/dist/speed/store/large-delete.js"),
    // [--etcd BINARY] [--only NAME,…] [--seconds N] [--rounds N]
    rejoin: compiled("bench/dist/failures/rejoin/main.js"),
    disks: compiled("bench/dist/failures/disks/main.js"),
    // [--kills N] [--freezes N] [--partitions N] [--etcd BINARY] [--go-writers BINARY] [--exec BINARY]
    failover: isolated("bench/dist/failures/failover/main.js"),
    // [--kine BINARY] [--only NAME,…] [--seconds N] [--rounds N] [--megabytes N] [--exec BINARY]
    journal: compiled("bench/dist/features/journal/main.js"),
    // [--kills N] [--freezes N] [--restarts N] [--etcd BINARY] [--exec BINARY]
    "leader-failover": compiled("bench/dist/failures/leader-failover.js"),
    overload: compiled("bench/dist/failures/overload/main.js"),
    // [--etcd BINARY] [--only SECTION,…] [--rounds N] [--scale X] [--page FILE]
    page: compiled("bench/dist/speed/performance-page/main.js"),
    // [--only puts|usage] [--baseline BINARY] [--rounds N] [--puts N] [--keys N] [--value-bytes N]
    quotas: compiled("bench/dist/features/quotas/main.js"),
    // [--only SECTION,…] [--rounds N] [--scale X]
    release: compiled("bench/dist/speed/release.js"),
    // [--etcd BINARY] [--benchmark BINARY] [--only ROW,…] [--rounds N] [--scale X] [--exec BINARY]
    shapes: compiled("bench/dist/speed/shapes/main.js"),
    // [--keys N] [--pods] [--members N] [--exec BINARY]
    store: compiled("bench/dist/speed/store/main.js"),
    // [--seconds N] [--rounds N] [--latency-ms N]
    witness: compiled("bench/dist/features/witness-cost.js"),
    // --etcd BINARY --benchmark BINARY [--io-threads N,…] [--only ROW,…] [--rounds N] [--scale X] [--exec BINARY]
    threads: compiled("bench/dist/speed/shapes/threads.js"),
  },
  suite: {
    abuse: compiled("test/dist/resilience/abuse/run.js"),
    backup: compiled("test/dist/features/backup/run.js"),
    chaos: isolated("test/dist/resilience/chaos/main.js"),
    clients: compiled("test/dist/compatibility/clients/run.js"),
    conformance: compiled("test/dist/compatibility/conformance/run.js"),
    consumers: compiled("test/dist/compatibility/consumers/run.js"),
    crash: compiled("test/dist/resilience/crash/run.js"),
    dashboard: compiled("test/dist/features/dashboard/run.js"),
    deploy: compiled("test/dist/deployment/deploy/run.js"),
    faults: compiled("test/dist/resilience/faults/run.js"),
    init: isolated("test/dist/deployment/provision/run.js"),
    installed: compiled("test/dist/deployment/installed/run.js"),
    journal: compiled("test/dist/features/journal/run.js"),
    kine: compiled("test/dist/compatibility/kine/run.js"),
    kubelet: compiled("test/dist/deployment/kubelet/run.js"),
    kubernetes: compiled("test/dist/compatibility/kubernetes/run.js"),
    large: compiled("test/dist/resilience/large/run.js"),
    limits: compiled("test/dist/resilience/large/limits.js"),
    mutants: compiled("test/dist/repository/mutants/main.js", ({ main }, args) =>
      main(args, { root, testFiles: mutantTests() }),
    ),
    platforms: compiled("test/dist/deployment/platforms/run.js"),
    systems: compiled("test/dist/deployment/systems/run.js"),
    properties: script("properties.mjs"),
    restores: compiled("test/dist/resilience/restores/run.js"),
    seeds: compiled("test/dist/compatibility/seeds/run.js"),
    site: compiled("test/dist/repository/manual/site-suite.js"),
    "self-management": compiled("test/dist/features/self-management/run.js"),
    service: compiled("test/dist/programs/service/run.js"),
    settings: compiled("test/dist/compatibility/settings/run.js"),
    sim: compiled("test/dist/sim/runner/main.js", ({ main }, args) => main(args, (line) => console.log(line))),
    soak: compiled("test/dist/resilience/soak/run.js"),
    traces: script("traces.mjs"),
    upgrade: compiled("test/dist/upgrade/run.js"),
    upstream: compiled("test/dist/compatibility/upstream/run.js"),
    witness: isolated("test/dist/features/witness/run.js"),
  },
};
