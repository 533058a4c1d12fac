// Says in one sentence that this Node is too old, and exits. An early Node 20 may work, so it only gets the message.
// Old releases of Node must be able to parse this file.
const [major, minor] = process.versions.node.split(".").map(Number);
if (major < 20 || (major === 20 && minor < 19)) {
  console.error(`etcd-ts needs Node 20.19 or later, but this is Node ${process.versions.node}.`);
  if (major < 20) process.exit(1);
}
