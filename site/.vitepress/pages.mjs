// Collects the site's pages: the README and every file that it leads to. Markdown files become pages, and so do linked
// source files, so the site needs no link to a code host. Each is copied, because VitePress takes one folder.
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, extname, join, posix } from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../..", import.meta.url));
const image = /\.(png|svg)$/;
/** Matches a code block or a code span, which stay as they are, or else the path of a relative link. */
const codeOrLink = /^ *```[\s\S]*?^ *```$|`[^`\n]*`|(?<=\]\()(?!\w+:)([^\s)#]+)/gm;

/** Replaces the content of `folder` with the pages and their images. Throws at a link to a missing file. */
export function copyPages(folder) {
  rmSync(folder, { recursive: true, force: true });

  // A set's iterator also visits the paths that are added on the way.
  const paths = new Set(["README.md"]);
  for (const path of paths) {
    const copy = join(folder, siteFileOf(path));
    mkdirSync(dirname(copy), { recursive: true });

    if (image.test(path)) copyFileSync(join(root, path), copy);
    else writeFileSync(copy, withSiteLinks(markdownOf(path), path, paths));
  }
}

/** Returns the sidebar, which is the README's table "Manual": a group for each row, and an item for each link. */
export function readSidebar() {
  const table = read("README.md").split(/^## Manual$/m)[1];
  const rows = [...table.matchAll(/^\| ([^|]+) \| (\[.*) \|$/gm)];

  return rows.map(([, task, links], index) => ({
    text: task[0].toUpperCase() + task.slice(1),
    collapsed: index > 0,
    items: [...links.matchAll(/\[(.*?)\]\((.*?)\)/g)].map(([, text, path]) => ({
      text,
      link: `/${siteFileOf(path).replace(/(index)?\.md$/, "")}`,
    })),
  }));
}

function read(path) {
  return readFileSync(join(root, path), "utf8");
}

function isFolder(path) {
  return statSync(join(root, path)).isDirectory();
}

function siteFileOf(path) {
  if (isFolder(path)) return `${path}/index.md`;
  if (image.test(path) || path.endsWith(".md")) return path.replace(/README\.md$/, "index.md");
  return `${path.replaceAll(".", "-")}.md`;
}

/** Returns the page of a Markdown file, a source file or a folder. */
function markdownOf(path) {
  if (isFolder(path)) {
    const names = readdirSync(join(root, path)).map((name) => `- \`${name}\``);
    return `# ${path}\n\n${names.join("\n")}\n`;
  }
  if (!path.endsWith(".md")) return `# ${path}\n\n\`\`\`${extname(path).slice(1)}\n${read(path)}\`\`\`\n`;

  // The site has its own switch for dark mode, which a <picture> would ignore. The style sheet hides one image.
  const picture = /<picture>.*?srcset="(.*?)".*?alt="(.*?)" src="(.*?)".*?<\/picture>/gs;
  return read(path)
    .replaceAll(picture, "![$2]($3)![$2]($1)")
    .replaceAll(/^<!--.*-->$/gm, "");
}

/** Points the relative links of the page `from` at the site's files, and adds their targets to `paths`. */
function withSiteLinks(markdown, from, paths) {
  return markdown.replaceAll(codeOrLink, (match, link) => {
    if (link === undefined) return match;

    const named = posix.join(posix.dirname(from), link).replace(/\/$/, "");
    if (!existsSync(join(root, named))) throw new Error(`${from} links to ${link}, which does not exist`);

    const target = existsSync(join(root, named, "README.md")) ? `${named}/README.md` : named;
    paths.add(target);
    return `./${posix.relative(posix.dirname(from), siteFileOf(target))}`;
  });
}
