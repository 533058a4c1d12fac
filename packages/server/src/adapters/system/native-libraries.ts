/**
 * Loads native libraries on demand. A member may first need one long after it has started, when an upgrade may have
 * removed its installation. Loading them all at startup would add 12 MB to every idle member. On Linux, a server keeps
 * their files open instead: an open file survives deletion, and can be loaded through `/proc/self/fd`.
 */
import { existsSync, fsyncSync, openSync, readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import type { KoffiFunc } from "koffi";
import { loadAddon } from "./load-addon.ts";

/**
 * The usable API of each library: only functions that the addon itself exports, because an upgrade may have deleted its
 * JavaScript.
 */
interface NativeLibraries {
  "@node-rs/bcrypt": Pick<typeof import("@node-rs/bcrypt"), "hash" | "verify">;
  "lz4-napi": Pick<typeof import("lz4-napi"), "compressSync" | "uncompressSync">;
  koffi: Pick<typeof import("koffi"), "load" | "errno">;
}

type LibraryName = keyof NativeLibraries;
type CFunction = KoffiFunc<(...values: unknown[]) => number>;

/** Each name is spelled out in its call, so that file tracers, such as that of Next.js, find the library. */
const loaders: Record<LibraryName, () => unknown> = {
  "@node-rs/bcrypt": () => createRequire(import.meta.url)("@node-rs/bcrypt"),
  "lz4-napi": () => createRequire(import.meta.url)("lz4-napi"),
  koffi: () => createRequire(import.meta.url)("koffi"),
};
const names = Object.keys(loaders) as LibraryName[];
const openFiles = "/proc/self/fd";
const loaded = new Map<LibraryName, unknown>();
const declared = new Map<string, CFunction>();
/**
 * Map from each library to the open file descriptors of its addons. A library can have one addon for glibc and one for
 * musl.
 */
const retained = new Map<LibraryName, readonly number[]>();

/** Returns a library, and loads it on first use. Throws if that fails; the next call tries again. */
export function nativeLibrary<Name extends LibraryName>(name: Name): NativeLibraries[Name] {
  if (!loaded.has(name)) {
    loaded.set(name, load(name));
    const { isMainThread } = process.getBuiltinModule("node:worker_threads");
    if (name === "koffi" && isMainThread) process.on("exit", avoidKoffiDeadlock);
  }
  return loaded.get(name) as NativeLibraries[Name];
}

/** Returns a C function of `library`, by default of Node or the C library. Throws if it or koffi is missing. */
export function cFunction(declaration: string, library: string | null = null): CFunction {
  const found = declared.get(declaration) ?? nativeLibrary("koffi").load(library).func(declaration);
  declared.set(declaration, found);
  return found;
}

/** Throws if a library that a request can need is not installed. It loads only those whose addon it cannot find. */
export function checkNativeLibraries(): void {
  for (const name of ["@node-rs/bcrypt", "lz4-napi"] as const) {
    if (!loaded.has(name) && addonFilesOf(name).length === 0) nativeLibrary(name);
  }
}

/**
 * Keeps each native library usable even if the installation is deleted, by holding its addon files open or, failing
 * that, by loading it. Never throws.
 */
export function retainNativeLibraries(): void {
  for (const name of names) {
    try {
      const files = existsSync(openFiles) ? addonFilesOf(name) : [];
      const descriptors = files.map((file) => openSync(file, "r"));
      retained.set(name, descriptors);

      if (files.length === 0) nativeLibrary(name);
    } catch {
      // A member may never need the library. Its first use reports that it is missing.
    }
  }
}

/**
 * Ends the process without its native exit handlers if stderr is on a failed disk. koffi's handler fsyncs stderr while
 * it holds that stream's lock, and takes the same lock to report a failure.
 */
function avoidKoffiDeadlock(exitCode: number): void {
  if (process.platform === "win32") return;

  try {
    fsyncSync(2);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== "EINVAL" && code !== "ENOTSUP") cFunction("void _exit(int)")(exitCode);
  }
}

function load(name: LibraryName): unknown {
  try {
    return loadAddon(name, loaders[name]);
  } catch (error) {
    const addon = loadRetained(name);
    if (addon === undefined) throw error;
    return addon;
  }
}

function loadRetained(name: LibraryName): object | undefined {
  for (const descriptor of retained.get(name) ?? []) {
    const addon = { exports: {} };
    try {
      process.dlopen(addon, `${openFiles}/${descriptor}`);
      return addon.exports;
    } catch {
      // This addon was built for a different C library (glibc or musl). Try the next one.
    }
  }
  return undefined;
}

/** Returns the installed addons of a library, which has one optional dependency for each platform. */
function addonFilesOf(name: LibraryName): string[] {
  const entry = createRequire(import.meta.url).resolve(name);
  const manifest = readFileSync(join(dirname(entry), "package.json"), "utf8");
  const { optionalDependencies = {} } = JSON.parse(manifest) as { optionalDependencies?: object };

  return Object.keys(optionalDependencies)
    .filter((dependency) => dependency.includes(`${process.platform}-${process.arch}`))
    .flatMap((dependency) => filesOfPackage(dependency, entry))
    .filter((file) => file.endsWith(".node"));
}

/**
 * Returns the paths of all files of a package, resolved from `importer`. Returns an empty list if the package is not
 * installed.
 */
function filesOfPackage(name: string, importer: string): string[] {
  const places = createRequire(importer).resolve.paths(name) ?? [];
  const folder = places.map((place) => join(place, name)).find((path) => existsSync(path));
  if (folder === undefined) return [];

  return readdirSync(folder, { recursive: true, encoding: "utf8" }).map((file) => join(folder, file));
}
