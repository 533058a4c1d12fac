/** External programs and libraries that a check needs. */
import { accessSync, constants, statSync } from "node:fs";
import { delimiter, join } from "node:path";
import { figuresAvailable } from "./process-figures.ts";

/** A required tool: a program's name on the PATH, a program's path, or an object with its own `isInstalled` test. */
export type Tool = string | { readonly name: string; readonly isInstalled: () => boolean };

/** The program that `KUBE_APISERVER` names, or `kube-apiserver` on the PATH. */
export const kubeApiServer: string = process.env["KUBE_APISERVER"] ?? "kube-apiserver";

/**
 * Declares that a check needs the /proc file system. Without it, `processFigures` returns zeros, so every resource
 * check would pass.
 */
export const procFileSystem: Tool = { name: "the /proc file system", isInstalled: () => figuresAvailable };

/** Returns the names of the tools that are not installed. */
export function missingTools(tools: readonly Tool[]): string[] {
  return tools.flatMap((tool) => {
    if (typeof tool === "string") return isProgram(tool) ? [] : [tool];
    return tool.isInstalled() ? [] : [tool.name];
  });
}

function isProgram(name: string): boolean {
  if (name.includes("/")) return isExecutableFile(name);

  const folders = (process.env["PATH"] ?? "").split(delimiter);
  return folders.some((folder) => isExecutableFile(join(folder, name)));
}

function isExecutableFile(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/**
 * Returns the `skip` option of a test that needs the tools: the reason if one is missing, and otherwise false. CI fails
 * on a skip.
 */
export function skipWithout(...tools: readonly Tool[]): string | false {
  const missing = missingTools(tools);
  return missing.length > 0 && `needs ${missing.join(", ")}`;
}
