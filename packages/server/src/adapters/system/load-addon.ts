/**
 * Turns the errors of loading a native addon, which name only a file and a symbol version, into a cause and a remedy.
 */

const useArchive = "use the release archive, which needs only glibc 2.28";

/**
 * Returns the result of `load`, which loads the npm package `name`. If the package's addon is missing or does not fit
 * this system, throws an error that says what to do. Other errors pass through unchanged.
 */
export function loadAddon<Library>(name: string, load: () => Library): Library {
  try {
    return load();
  } catch (cause) {
    const problem = problemOf(name, messagesOf(cause));
    if (problem === undefined) throw cause;
    throw new Error(`the native module ${name} ${problem}`, { cause });
  }
}

function problemOf(name: string, messages: string): string | undefined {
  const [, library, version] = /version `(GLIBC|GLIBCXX|CXXABI)_([\d.]+)' not found/.exec(messages) ?? [];
  if (library !== undefined) {
    const needed = library === "GLIBC" ? "glibc" : "libstdc++";
    const compile = name === "lmdb" ? ", or install g++, make and python3 and run `npm rebuild lmdb`" : "";
    return `needs a newer ${needed} than this system has (${library}_${version}): ${useArchive}${compile}`;
  }

  if (/No native build was found|Cannot find (native binding|addon|the native)/.test(messages)) {
    const platform = `${process.platform}-${process.arch}`;
    return (
      `is not installed for ${platform}: ` +
      `install etcd-ts on this platform and with optional dependencies, or ${useArchive}`
    );
  }
  return undefined;
}

/** Returns the messages of an error and of its first causes. Some loaders report the linker's error only as a cause. */
function messagesOf(error: unknown, depth = 8): string {
  if (!(error instanceof Error) || depth === 0) return "";
  return `${error.message}\n${messagesOf(error.cause, depth - 1)}`;
}
