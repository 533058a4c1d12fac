// `npm run build`: compiles every package and bundles them into `dist/`, which users install.
import { build, install } from "./setup.mjs";

install();
build();
