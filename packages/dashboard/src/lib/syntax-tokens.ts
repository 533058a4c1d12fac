/**
 * Syntax colouring with highlight.js. Its HTML is read back into plain tokens, so that users' data reaches the page
 * only as text.
 */
import hljs from "highlight.js/lib/core";
import ini from "highlight.js/lib/languages/ini";
import json from "highlight.js/lib/languages/json";
import yaml from "highlight.js/lib/languages/yaml";

const languages = { ini, json, yaml };
for (const [name, grammar] of Object.entries(languages)) hljs.registerLanguage(name, grammar);

/** The languages that have syntax highlighting. `ini` includes TOML. */
export type Language = keyof typeof languages;

/** A piece of text, and the CSS class that colours it. */
export interface Token {
  readonly text: string;
  readonly scope: string | undefined;
}

const entities: Readonly<Record<string, string>> = {
  "&amp;": "&",
  "&lt;": "<",
  "&gt;": ">",
  "&quot;": '"',
  "&#x27;": "'",
};

/**
 * Maximum length of a line that is coloured, because highlight.js's regular expressions can take more than linear time.
 */
const lineLengthMax = 400;
const linesMax = 4_000;

/**
 * Splits a text into tokens for colouring. Lines longer than `lineLengthMax`, and those after the first `linesMax`,
 * stay plain.
 */
export function syntaxTokens(text: string, language: Language): Token[] {
  const lines = text.split(/(?<=\n)/);
  const coloured = lines.slice(0, linesMax).flatMap((line) => lineTokens(line, language));
  return [...coloured, { text: lines.slice(linesMax).join(""), scope: undefined }];
}

function lineTokens(line: string, language: Language): Token[] {
  if (line.length > lineLengthMax) return [{ text: line, scope: undefined }];

  const html = hljs.highlight(line, { language, ignoreIllegals: true }).value;
  const tokens: Token[] = [];
  const scopes: string[] = [];

  for (const [part, scope] of html.matchAll(/<span class="([^"]*)">|<\/span>|[^<]+/g)) {
    if (scope !== undefined) scopes.push(scope);
    else if (part === "</span>") scopes.pop();
    else tokens.push({ text: part.replace(/&[^;]+;/g, (entity) => entities[entity] ?? entity), scope: scopes.at(-1) });
  }
  return tokens;
}
