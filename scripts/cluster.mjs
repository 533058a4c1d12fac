// `npm run cluster`: installs missing dependencies, builds, and runs local-cluster.mjs, which describes the arguments.
import "../bin/signals.cjs";
import checkSystem from "../bin/check-system.cjs";
import { build, install } from "./setup.mjs";

checkSystem({ isServer: true });
install();
build();

await import("./local-cluster.mjs");
