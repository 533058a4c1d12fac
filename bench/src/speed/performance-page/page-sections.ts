/**
 * The generated sections of a Markdown page. Each lies between the comments `<!-- begin NAME -->` and
 * `<!-- end NAME -->`.
 */

/** Returns the page with new content in one section. Throws if the page lacks that section. */
export function replaceSection(page: string, { name, content }: { name: string; content: string }): string {
  const begin = `<!-- begin ${name} -->`;
  const end = `<!-- end ${name} -->`;
  const beginAt = page.indexOf(begin);
  const endAt = page.indexOf(end, beginAt);
  if (beginAt < 0 || endAt < 0) throw new Error(`the page has no section between ${begin} and ${end}`);

  return `${page.slice(0, beginAt)}${begin}\n\n${content}\n\n${page.slice(endAt)}`;
}
