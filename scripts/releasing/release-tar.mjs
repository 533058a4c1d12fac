// Writes a .tar.gz whose bytes depend only on the names, contents and executable bits of its files. The `tar` of macOS
// cannot do that.
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";

const blockBytes = 512;
/** The modification time of every packed file, the same as npm uses. GNU tar would warn about a time of 0. */
const modifiedSeconds = Date.UTC(1985, 9, 26, 8, 15) / 1000;

/** Packs the files below `parent/name` into `file`, with paths that start with `name`. */
export function writeTarball(file, { parent, name }) {
  const blocks = [];
  for (const path of readdirSync(join(parent, name), { recursive: true }).sort()) {
    const source = join(parent, name, path);
    const stat = statSync(source);
    if (!stat.isFile()) continue;

    const header = headerOf(`${name}/${path}`, { size: stat.size, mode: stat.mode & 0o100 ? 0o755 : 0o644 });
    blocks.push(header, readFileSync(source), Buffer.alloc(-stat.size & (blockBytes - 1)));
  }

  writeFileSync(file, gzipSync(Buffer.concat([...blocks, Buffer.alloc(2 * blockBytes)])));
}

/** Returns the ustar header of a regular file that belongs to root. */
function headerOf(path, { size, mode }) {
  const cut = path.lastIndexOf("/");
  const prefix = path.slice(0, cut);
  const name = path.slice(cut + 1);
  if (Buffer.byteLength(prefix) > 155 || Buffer.byteLength(name) > 100) throw new Error(`too long for tar: ${path}`);

  const octal = (value, digits) => `${value.toString(8).padStart(digits, "0")}\0`;
  const header = Buffer.alloc(blockBytes);
  header.write(name, 0);
  header.write(
    `${octal(mode, 7)}${octal(0, 7)}${octal(0, 7)}${octal(size, 11)}${octal(modifiedSeconds, 11)}        0`,
    100,
  );
  header.write("ustar\u000000", 257);
  header.write(prefix, 345);

  // The checksum covers the whole header, with the checksum field itself filled with spaces.
  const checksum = header.reduce((sum, byte) => sum + byte, 0);
  header.write(octal(checksum, 6), 148);
  return header;
}
