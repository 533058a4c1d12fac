/** Writes a command's output file, so that it appears complete or not at all. */
import { commandError, type FileWriter, type Shell, usageError } from "../ports/index.ts";
import { fileErrorText, goQuote } from "../text/index.ts";

/** Names of devices and descriptors. `/dev/stdout` looks like a regular file while the output is redirected to one. */
const devicePath = /^\/(dev(\/fd)?|proc\/self\/fd)\/[^/]+$/;

/**
 * Throws an ExitError unless a new file may take the place of `path`. That would destroy a device or a pipe, and a file
 * named `-` would leave the reader of standard output without the data.
 */
export async function checkOutputPath(shell: Shell, path: string): Promise<void> {
  if (path === "" || path === "-" || devicePath.test(path) || (await shell.isSpecialFile?.(path)))
    throw usageError(`cannot save to ${goQuote(path)}: pass the path of a regular file`);
}

/**
 * Lets `fill` write `PATH.part`, and returns its result. Renames that file to `path` unless `check` rejects. A failure
 * removes it.
 */
export async function saveFile<Result>(
  shell: Shell,
  path: string,
  fill: (file: FileWriter) => Promise<Result>,
  check?: (partPath: string) => Promise<void>,
): Promise<Result> {
  await checkOutputPath(shell, path);

  const partPath = `${path}.part`;
  const file = await shell.createFile(partPath).catch((error: Error) => {
    throw commandError(`could not open ${partPath} (${fileErrorText(error)})`);
  });

  try {
    const result = await fill(file);
    await file.finish();
    await check?.(partPath);
    await shell.rename(partPath, path);
    return result;
  } catch (error) {
    await file.close().catch(() => {});
    await shell.removeFile(partPath);
    throw error;
  }
}
