// Checks which versions of glibc and libstdc++ the native files need. `node scripts/releasing/symbol-versions.mjs`
// checks the installed run-time dependencies, so that an update of one cannot raise the requirements in docs/install.md
// unnoticed.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { root } from "../setup.mjs";
import { runtimePackages } from "./release-dependencies.mjs";

/** The newest symbol versions of RHEL 8, which are also the most that Node needs. */
const oldestSystem = { GLIBC: "2.28", GLIBCXX: "3.4.25", CXXABI: "1.3.11" };
/** The versions that LMDB's prebuilt addon needs, which an installation from npm uses. */
const prebuiltLmdb = { ...oldestSystem, GLIBC: "2.34", GLIBCXX: "3.4.29" };

const elfMagic = 0x7f_45_4c_46;
/** The type of the ELF section that lists the needed symbol versions, SHT_GNU_verneed. */
const neededVersionsType = 0x6f_ff_ff_fe;

/**
 * Returns one line for each native file below `folder` that needs a version above `limits`. Files for musl are skipped.
 */
export function tooNewSymbols(folder, limits = oldestSystem) {
  const isNative = (path) => /\.node$|\.so(\.\d+)*$|^runtime\/node$/.test(path) && !path.includes("musl");
  const isTooNew = (name) => {
    const [family, version] = name.split("_");
    return family in limits && version.localeCompare(limits[family], "en", { numeric: true }) > 0;
  };

  return readdirSync(folder, { recursive: true })
    .filter(isNative)
    .flatMap((path) => {
      const names = neededVersions(readFileSync(join(folder, path))).filter(isTooNew);
      return names.length === 0 ? [] : [`${path} needs ${names.sort().join(", ")}`];
    });
}

/**
 * Returns the symbol versions that a little-endian 64-bit ELF file needs, such as `GLIBC_2.17`; none for any other
 * file.
 */
function neededVersions(file) {
  if (file.readUInt32BE(0) !== elfMagic || file[4] !== 2) return [];

  const sections = Array.from({ length: file.readUInt16LE(60) }, (_, index) => {
    const at = Number(file.readBigUInt64LE(40)) + index * file.readUInt16LE(58);
    return {
      type: file.readUInt32LE(at + 4),
      offset: Number(file.readBigUInt64LE(at + 24)),
      link: file.readUInt32LE(at + 40),
      count: file.readUInt32LE(at + 44),
    };
  });
  const needed = sections.find(({ type }) => type === neededVersionsType);
  if (needed === undefined) return [];

  // The section is a linked list of libraries, each with a linked list of versions.
  const names = [];
  let library = needed.offset;
  for (let libraries = needed.count; libraries > 0; libraries--) {
    let version = library + file.readUInt32LE(library + 8);
    for (let versions = file.readUInt16LE(library + 2); versions > 0; versions--) {
      const start = sections[needed.link].offset + file.readUInt32LE(version + 8);
      names.push(file.toString("latin1", start, file.indexOf(0, start)));
      version += file.readUInt32LE(version + 12);
    }
    library += file.readUInt32LE(library + 12);
  }
  return names;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  for (const path of runtimePackages()) {
    for (const line of tooNewSymbols(join(root, path), path.includes("@lmdb/") ? prebuiltLmdb : oldestSystem)) {
      console.error(`${path}/${line}`);
      process.exitCode = 1;
    }
  }
}
