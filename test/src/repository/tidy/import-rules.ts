/**
 * Enforces the layers of docs/architecture.md. Packages, and the folders of `packages/server/src`, import only lower
 * layers. One folder imports another only through its `index.ts` (except `lib`), and external modules (`node:*`, npm)
 * are allowed only where listed. Tests and `testing/` folders may also import their own level and more external
 * modules, but never a higher level. Production code may not import tests or `testing/` folders.
 */
import ts from "typescript";
import {
  type Finding,
  findingAt,
  isBelow,
  isGenerated,
  isTest,
  isTestMaterial,
  type Rule,
  type Source,
  walkTree,
} from "./source.ts";

const packageArrows: Readonly<Record<string, readonly string[]>> = {
  raft: [],
  wire: [],
  proto: [],
  bbolt: [],
  data: ["proto"],
  server: ["raft", "wire", "proto", "bbolt"],
  client: ["wire", "proto"],
  proxy: ["client", "wire", "proto", "server"],
  embedded: ["server", "client"],
  ctl: ["client", "wire", "proto", "bbolt", "data", "server"],
  // The dashboard runs in browsers, so it takes only types from the server and the client. This rule does not check
  // that.
  dashboard: ["proto", "data", "server", "client"],
};

/** The server's folders by level, lowest first. A folder may import only the folders of lower levels. */
const serverLevels: readonly (readonly string[])[] = [
  ["lib"],
  ["ports"],
  ["storage/backend", "storage/wal", "storage/bolt"],
  ["state/mvcc"],
  ["state/lease", "state/auth", "state/membership", "state/alarm", "state/v2", "state/quota"],
  ["state/apply"],
  ["member"],
  // Optional features, which the core of a member must not import.
  ["features/discovery", "features/witness", "features/backup", "features/initial-auth"],
  ["features/recovery"],
  ["features/journal", "features/limits", "features/joining"],
  ["features/autopilot", "features/doctor", "features/replica"],
  ["features"],
  // This folder holds the feature tests that run whole members.
  ["features/scenarios"],
  ["peer"],
  ["api"],
  ["adapters"],
  ["config"],
  ["composition"],
  // The `/testing` entry of the package.
  ["testing"],
];

/** The top folders whose subfolders are modules of their own, each with an `index.ts`, by workspace. */
const groups: Readonly<Record<string, readonly string[]>> = {
  server: ["storage", "state", "features", "api"],
  test: ["compatibility", "deployment", "features", "programs", "repository", "resilience"],
};

/**
 * Maps a folder of `api/` to the sibling folders that it may import in addition to `http`. No other sibling imports are
 * allowed.
 */
const apiArrows: Readonly<Record<string, readonly string[]>> = { gateway: ["v3"], legacy: ["v2"] };
const apiShared = "http";

/** Maps each run-time library to the server folders that may import it. `""` means any folder. */
const libraries: Readonly<Record<string, readonly string[]>> = {
  lmdb: ["adapters"],
  koffi: ["adapters"],
  "@peculiar/x509": ["adapters"],
  "reflect-metadata": ["adapters"],
  pino: ["adapters"],
  "prom-client": ["adapters"],
  yaml: ["adapters", "config"],
  "@node-rs/bcrypt": ["adapters"],
  jose: ["adapters"],
  "@aws-sdk/client-s3": ["adapters"],
  "@smithy/core": ["adapters"],
  yauzl: ["adapters"],
  ws: ["adapters"],
  pg: ["adapters"],
  "lz4-napi": ["adapters"],
  "@node-rs/crc32": [""],
  valibot: [""],
};

const corePackages = new Set(["raft", "wire", "proto", "bbolt"]);
/** The imports from Node that involve no time, randomness or I/O. */
const pureImport = /^import \{ ((createHash|basename|dirname|isAbsolute|sep),? )+\} from "node:(crypto|path)";$/;
const testingModules = new Set(["test", "assert", "assert/strict", "fs", "path", "url", "zlib"]);

/** The location of a file: its workspace, and its folders below `src`. */
interface Place {
  readonly workspace: string;
  readonly folders: readonly string[];
}

/** Checks every import, re-export, dynamic import and import type of a file. */
export const importRule: Rule = (source) => {
  const place = placeOf(source.path);
  if (place === undefined) return [];
  const findings: Finding[] = [];
  for (const { specifier, offset, isErased } of importsOf(source)) {
    // A port may take its types from a `/node` entry point, because that loads no code.
    const isPortType = isErased && place.folders[0] === "ports";
    const message = judge(source, place, isPortType ? specifier.replace(/\/node$/, "") : specifier);
    if (message !== undefined) findings.push(findingAt(source, offset, { rule: "imports", message }));
  }
  return findings;
};

/** Returns every module specifier in a file with its offset, including those of type-only imports. */
export function importsOf(source: Source): { specifier: string; offset: number; isErased: boolean }[] {
  const found: { specifier: string; offset: number; isErased: boolean }[] = [];
  walkTree(source.tree, (node) => {
    const literal = specifierOf(node);
    if (literal !== undefined && ts.isStringLiteral(literal)) {
      const isErased = /^(import|export) type\b/.test(node.getText(source.tree));
      found.push({ specifier: literal.text, offset: literal.getStart(source.tree), isErased });
    }
  });
  return found;
}

/** Finds import cycles, including those of type imports. No file in a cycle can be understood alone. */
export function circleFindings(sources: readonly Source[]): Finding[] {
  const byPath = new Map(sources.map((source) => [source.path, source]));
  const findings: Finding[] = [];
  const finished = new Set<string>();
  const way: string[] = [];
  const visit = (path: string): void => {
    const source = byPath.get(path);
    if (source === undefined || finished.has(path)) return;
    const at = way.indexOf(path);
    if (at >= 0) {
      const message = `files import each other in a circle: ${[...way.slice(at), path].join(" > ")}`;
      findings.push({ rule: "import circles", path, line: 1, message });
      return;
    }
    way.push(path);
    for (const { specifier } of importsOf(source)) if (specifier.startsWith(".")) visit(resolve(path, specifier));
    way.pop();
    finished.add(path);
  };
  for (const path of byPath.keys()) visit(path);
  return findings;
}

function specifierOf(node: ts.Node): ts.Node | undefined {
  if (ts.isImportDeclaration(node) || ts.isExportDeclaration(node)) return node.moduleSpecifier;
  if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword) return node.arguments[0];
  if (ts.isImportTypeNode(node) && ts.isLiteralTypeNode(node.argument)) return node.argument.literal;
  return undefined;
}

function placeOf(path: string): Place | undefined {
  const parts = path.split("/");
  if (parts[0] === "packages" && parts[2] === "src") {
    return { workspace: parts[1] ?? "", folders: parts.slice(3, -1) };
  }
  if ((parts[0] === "test" || parts[0] === "bench") && parts[1] === "src") {
    return { workspace: parts[0], folders: parts.slice(2, -1) };
  }
  return undefined;
}

function judge(source: Source, place: Place, specifier: string): string | undefined {
  if (specifier.startsWith(".")) return judgeRelative(source, place, specifier);
  if (specifier.startsWith("@etcd-ts/")) return judgePackage(source, place, specifier);
  return judgeOutside(source, place, specifier);
}

/**
 * Returns whether a file is a test, or is in a `testing/` folder or a tool workspace. Such files may import more than
 * production code.
 */
function isTooling(source: Source, place: Place): boolean {
  return isTest(source.path) || isTestMaterial(source.path) || !source.path.startsWith(`packages/${place.workspace}`);
}

function judgeRelative(source: Source, place: Place, specifier: string): string | undefined {
  const target = resolve(source.path, specifier);
  const there = placeOf(target);
  if (there === undefined || there.workspace !== place.workspace) {
    return `${specifier} leaves the package: import it by its package name`;
  }
  const tooling = isTooling(source, place);
  if (!tooling && isBelow(target, "testing")) return `production code imports ${specifier}, which is made for tests`;
  const from = moduleOf(place);
  const to = moduleOf(there);
  // The files directly in `api/` are shared by the APIs. Those in `features/` assemble the features, and are above
  // them.
  if (from === to || (to === "api" && from.startsWith("api/"))) return undefined;
  const needsIndex = to !== "" && there.folders[0] !== "lib" && !isGenerated(source.path);
  if (needsIndex && !target.endsWith("/index.ts")) {
    return `${specifier} is inside folder ${to}: import its index.ts`;
  }
  if (place.workspace !== "server" || from === "") return undefined;
  return tooling ? judgeTestArrow(from, to) : judgeServerArrow(from, to);
}

/**
 * Returns the module folder that a file belongs to: a top-level one such as `member`, or a subfolder of a group, such
 * as `storage/wal`. Deeper folders and `testing/` are part of that module.
 */
function moduleOf(place: Place): string {
  if (place.workspace === "server" && place.folders[0] === "testing") return "testing";

  const [first = "", second] = place.folders.filter((folder) => folder !== "testing");
  // The files directly in a part of the benchmarks are shared by all of them.
  if (place.workspace === "bench") return second === undefined ? "" : `${first}/${second}`;

  const isGroup = groups[place.workspace]?.includes(first) === true;
  return isGroup && second !== undefined ? `${first}/${second}` : first;
}

function judgeServerArrow(from: string, to: string): string | undefined {
  if (to === "") return `folder ${from} imports the package's root: arrows point downward only`;

  const { area: fromArea, api: fromApi } = areaOf(from);
  const { area: toArea, api: toApi } = areaOf(to);
  if (levelOf(fromArea) < 0) return `folder ${fromArea} has no level: add it to the list in import-rules.ts`;
  if (levelOf(toArea) < 0) return `folder ${toArea} has no level: add it to the list in import-rules.ts`;
  if (fromArea === "api" && toArea === "api") {
    const isAllowed = toApi === "" || toApi === apiShared || apiArrows[fromApi]?.includes(toApi);
    return isAllowed ? undefined : `${from} may not import ${to}`;
  }
  return levelOf(toArea) < levelOf(fromArea) ? undefined : `${from} may not import ${to}: arrows point downward only`;
}

/**
 * Like `judgeServerArrow`, but for tests and fixtures, which may also import a same-level folder that cannot import
 * theirs.
 */
function judgeTestArrow(from: string, to: string): string | undefined {
  const refusal = judgeServerArrow(from, to);
  if (refusal === undefined) return undefined;

  const level = levelOf(areaOf(from).area);
  const isSideways = level >= 0 && level === levelOf(areaOf(to).area) && judgeServerArrow(to, from) !== undefined;
  if (isSideways) return undefined;
  return (
    `${refusal}. Use the fakes of a lower folder, ` +
    "or move the test up (to features/scenarios, if it needs all features)"
  );
}

/** Returns the position of a folder in `serverLevels`, or -1. */
function levelOf(area: string): number {
  return serverLevels.findIndex((names) => names.includes(area));
}

/** Returns the name under which `serverLevels` lists a folder. All APIs share one level. */
function areaOf(folder: string): { area: string; api: string } {
  const [first, second = ""] = folder.split("/");
  return first === "api" ? { area: first, api: second } : { area: folder, api: "" };
}

function judgePackage(source: Source, place: Place, specifier: string): string | undefined {
  const [name = "", ...rest] = specifier.slice("@etcd-ts/".length).split("/");
  const entry = rest.join("/");
  if (!["", "node", "testing"].includes(entry)) return `${specifier}: import packages by their name only`;
  if (entry === "testing" && !isTooling(source, place)) return `production code imports ${specifier}, made for tests`;
  if (entry === "node" && !mayTouchNode(source, place)) return `${specifier} outside adapters/`;
  if (name === place.workspace) return `${specifier} is this package: use a relative path`;
  const allowed = packageArrows[place.workspace];
  if (allowed === undefined || allowed.includes(name)) return undefined;
  return `package ${place.workspace} may not import ${name}`;
}

/**
 * Returns whether a file may import a package's `/node` entry. Only `adapters/`, `composition/`, tests and tools may.
 */
function mayTouchNode(source: Source, place: Place): boolean {
  return isBelow(source.path, "adapters") || place.folders[0] === "composition" || isTooling(source, place);
}

function judgeOutside(source: Source, place: Place, specifier: string): string | undefined {
  if (place.workspace === "test" || place.workspace === "bench" || isTest(source.path)) return undefined;
  if (specifier.startsWith("node:")) return judgeNode(source, specifier.slice("node:".length));
  if (isTestMaterial(source.path)) return undefined;
  if (corePackages.has(place.workspace)) return `package ${place.workspace} imports nothing, but here ${specifier}`;
  if (place.workspace !== "server") return undefined;
  const name = specifier
    .split("/")
    .slice(0, specifier.startsWith("@") ? 2 : 1)
    .join("/");
  const homes = libraries[name];
  if (homes === undefined) return `library ${name} is not in the list of docs/dependencies.md`;
  if (homes.includes("") || homes.includes(place.folders[0] ?? "")) return undefined;
  return `library ${name} belongs into ${homes.join(" or ")}`;
}

function judgeNode(source: Source, module: string): string | undefined {
  if (isBelow(source.path, "adapters") || isOnlyPure(source, module)) return undefined;
  if (isTestMaterial(source.path) && testingModules.has(module)) return undefined;
  if (source.path === "packages/server/src/main.ts") return undefined;
  return `node:${module} outside adapters/`;
}

/** Returns whether a file of the server or of `ctl` imports only pure functions from a module of Node. */
function isOnlyPure({ path, text }: Source, module: string): boolean {
  const imports = text.split("\n").filter((line) => line.includes(`"node:${module}"`));
  return /^packages\/(server|ctl)\//.test(path) && imports.every((line) => pureImport.test(line));
}

function resolve(path: string, specifier: string): string {
  const parts = path.split("/").slice(0, -1);
  for (const step of specifier.split("/")) {
    if (step === "..") parts.pop();
    else if (step !== ".") parts.push(step);
  }
  return parts.join("/");
}
