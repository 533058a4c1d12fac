// `npm run cluster`: installs missing dependencies, builds, and runs local-cluster.mjs, which describes the arguments.
import "../bin/signals.cjs";
import "../bin/check-node.cjs";
import { build, install } from "./setup.mjs";

install();
build();

await import("./local-cluster.mjs");
