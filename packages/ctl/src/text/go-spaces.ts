/** White space as Go's `unicode.IsSpace` defines it. JavaScript's differs: it includes U+FEFF and lacks U+0085. */
const space = /\p{White_Space}/u;

/** Removes leading and trailing white space, like Go's `strings.TrimSpace`. */
export function trimSpace(text: string): string {
  let start = 0;
  let end = text.length;
  while (start < end && space.test(text[start]!)) start++;
  while (start < end && space.test(text[end - 1]!)) end--;
  return text.slice(start, end);
}
