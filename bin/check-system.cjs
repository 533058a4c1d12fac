// Says in one sentence that this system is not supported. Old releases of Node must be able to parse this file.

/** Exits if the command cannot run here. An early Node 20 may work, so it only gets the message. */
module.exports = function checkSystem({ isServer }) {
  const [major, minor] = process.versions.node.split(".").map(Number);
  if (major < 20 || (major === 20 && minor < 19)) {
    console.error(`etcd-ts needs Node 20.19 or later, but this is Node ${process.versions.node}.`);
    if (major < 20) process.exit(1);
  }

  if (isServer && process.platform === "win32") {
    console.error("The etcd-ts server does not run on Windows: use WSL 2 or a Linux container.");
    process.exit(1);
  }
};
