// Generates the commands in the top folder of the release archive: shell scripts that `exec` the Node binary included
// in the archive.
import nodeOptions from "../../bin/node-options.cjs";

/**
 * Returns the shell script that launches `command`, also through a symlink. If the script is copied out of the archive,
 * it runs the installation in the first of `places` whose `dist/build.json` equals `build`, so that a script copied
 * from a new release never starts an old release.
 */
export function launcherOf(command, { build, places, hasLibraries }) {
  // Use Node options to guard against SIGUSR1 opening the inspector, because unlike the handlers in bin/signals.cjs
  // they already apply while Node starts.
  const canDisableInspector = process.allowedNodeEnvironmentFlags.has("--disable-sigusr1");
  const options = [canDisableInspector ? "--disable-sigusr1" : "--inspect-publish-uid=stderr"];
  // The launcher bypasses the shell line at the top of bin/etcd, which would run the `node` on the PATH.
  if (command === "etcd") options.push(...nodeOptions.filter((option) => !option.startsWith("--inspect")));

  const libraryPath = `  export LD_LIBRARY_PATH="\${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}$home/runtime/lib"\n`;
  return `#!/bin/sh
self=$(readlink -f -- "$0") || exit

for home in "\${self%/*}" ${places.map((place) => `'${place}'`).join(" ")}; do
  [ -f "$home/runtime/node" ] && read -r build <"$home/dist/build.json" || continue
  [ "$build" = '${build}' ] || continue

${hasLibraries ? libraryPath : ""}  exec "$home/runtime/node" ${options.join(" ")} "$home/bin/${command}" "$@"
done

echo "$self was copied out of the etcd-ts archive, and cannot run without the rest of it." >&2
echo "Unpack the same archive as ${places.join(" or ")}, or replace the copy with a symbolic link." >&2
exit 1
`;
}
