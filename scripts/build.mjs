// `npm run build`: compiles every package and makes `dist/` of them, which is what others install.
import { build, install } from "./setup.mjs";

install();
build();
