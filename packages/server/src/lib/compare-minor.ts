/** Orders versions such as `3.7.1` by major and minor number. An invalid version sorts first. */
export function compareMinor(left: string, right: string): number {
  const a = minorOf(left);
  const b = minorOf(right);
  return a.major === b.major ? a.minor - b.minor : a.major - b.major;
}

function minorOf(release: string): { major: number; minor: number } {
  const match = /^(\d+)\.(\d+)\.\d+/.exec(release);
  return match === null ? { major: 0, minor: 0 } : { major: Number(match[1]), minor: Number(match[2]) };
}
