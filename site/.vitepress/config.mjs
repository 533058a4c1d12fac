// The manual's website. The Markdown files are written for the repository, and this adapts VitePress to them.
import { fileURLToPath } from "node:url";
import { defineConfig } from "vitepress";
import { copyPages, readSidebar } from "./pages.mjs";
import { miniSearch } from "./search.mjs";

copyPages(fileURLToPath(new URL("../dist/pages", import.meta.url)));

export default defineConfig({
  title: "etcd-ts",
  description: "The manual of etcd-ts: etcd in TypeScript",
  base: process.env.ETCD_TS_SITE_BASE ?? "/",
  srcDir: "dist/pages",
  outDir: "dist/html",
  cacheDir: "dist/cache",
  head: [["link", { rel: "icon", href: "data:," }]],
  // Keeps the navigation in one shared file instead of in every page.
  metaChunk: true,
  ignoreDeadLinks: "localhostLinks",
  // The search index is one large file, which loads only when the search opens.
  vite: { build: { chunkSizeWarningLimit: 2000 } },

  markdown: {
    html: false,
    attrs: { disable: true },
    anchor: { slugify },
    config: (markdown) => {
      keepBraces(markdown.renderer.rules);
      markDiagrams(markdown);
    },
  },

  themeConfig: {
    nav: [
      { text: "Tutorial", link: "/docs/tutorial" },
      { text: "Troubleshooting", link: "/docs/troubleshooting" },
      { text: "Changelog", link: "/CHANGELOG" },
    ],
    sidebar: readSidebar(),
    outline: [2, 3],
    search: { provider: "local", options: { detailedView: true, miniSearch } },
  },
});

/** Returns the anchor that GitHub gives a heading, so that one link works in both places. */
function slugify(heading) {
  return heading
    .toLowerCase()
    .replaceAll(/[^\w -]/g, "")
    .replaceAll(" ", "-");
}

/** Keeps Vue from evaluating `{{ … }}` in text and code spans. */
function keepBraces(rules) {
  for (const name of ["text", "code_inline"]) {
    const render = rules[name];
    rules[name] = (...args) => render(...args).replaceAll("{{", "&#123;&#123;");
  }
}

/** Turns each Mermaid block into an element that the theme draws. */
function markDiagrams({ renderer: { rules }, utils }) {
  const render = rules.fence;
  rules.fence = (tokens, index, ...rest) => {
    const { info, content } = tokens[index];
    if (info.trim() !== "mermaid") return render(tokens, index, ...rest);
    return `<div class="diagram" data-source="${utils.escapeHtml(content)}"></div>`;
  };
}
