/** Normalizes the path of a URL as Go's HTTP server does. */

/** Returns an absolute path with `.` and `..` resolved and empty segments removed. A trailing slash is kept. */
export function cleanUrlPath(path: string): string {
  if (!/\/\.{0,2}\/|\/\.{1,2}$/.test(path)) return path;

  const kept: string[] = [];
  const names = path.split("/");
  for (const name of names) {
    if (name === "..") kept.pop();
    else if (name !== "" && name !== ".") kept.push(name);
  }

  const slash = path.endsWith("/") && kept.length > 0 ? "/" : "";
  return `/${kept.join("/")}${slash}`;
}
