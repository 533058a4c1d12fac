/** Writes a command's output file, so that it appears complete or not at all. */
import { commandError, type FileWriter, type Shell } from "../ports/index.ts";
import { fileErrorText } from "../text/index.ts";

/** Lets `fill` write `PATH.part`, renames that to `path`, and returns its result. A failure removes the part file. */
export async function saveFile<Result>(
  shell: Shell,
  path: string,
  fill: (file: FileWriter) => Promise<Result>,
): Promise<Result> {
  const partPath = `${path}.part`;
  const file = await shell.createFile(partPath).catch((error: Error) => {
    throw commandError(`could not open ${partPath} (${fileErrorText(error)})`);
  });

  try {
    const result = await fill(file);
    await file.finish();
    await shell.rename(partPath, path);
    return result;
  } catch (error) {
    await file.close().catch(() => {});
    await shell.removeFile(partPath);
    throw error;
  }
}
