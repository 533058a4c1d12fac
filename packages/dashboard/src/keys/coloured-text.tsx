/** Renders text with the colours of its syntax. */
import { useMemo } from "preact/hooks";
import { type Language, syntaxTokens } from "../lib/syntax-tokens.ts";

/** Shows the text with syntax highlighting, or as plain text if `language` is undefined. */
export function ColouredText({ text, language }: { readonly text: string; readonly language: Language | undefined }) {
  return useMemo(() => {
    const tokens = language === undefined ? [{ text, scope: undefined }] : syntaxTokens(text, language);
    return (
      <>
        {tokens.map((token, at) =>
          token.scope === undefined ? (
            token.text
          ) : (
            <span key={at} class={token.scope}>
              {token.text}
            </span>
          ),
        )}
      </>
    );
  }, [text, language]);
}
