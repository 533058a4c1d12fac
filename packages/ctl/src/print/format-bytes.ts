/**
 * Formats sizes: in decimal units where the output must match etcd's, and in binary units for quotas, because quotas
 * are set in binary units.
 */
const units = ["B", "kB", "MB", "GB", "TB", "PB", "EB"];
const binaryUnits = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];

/** Returns a size as etcd's tools print it, in decimal units: `25 kB`, `2.1 MB`. */
export function formatBytes(bytes: number): string {
  if (bytes < 10) return `${bytes} B`;
  const power = Math.floor(Math.log(bytes) / Math.log(1000));
  const value = Math.floor((bytes / 1000 ** power) * 10 + 0.5) / 10;
  // Round half to even, as Go does.
  const whole = value % 1 === 0.5 ? 2 * Math.round(value / 2) : Math.round(value);
  return `${value < 10 ? value.toFixed(1) : whole} ${units[power]}`;
}

/** Returns a size in binary units, with one decimal where it matters: `512 B`, `1.5 KiB`, `100 MiB`. */
export function formatBinaryBytes(bytes: number): string {
  const power = Math.min(binaryUnits.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${binaryUnits[power]}`;
}
