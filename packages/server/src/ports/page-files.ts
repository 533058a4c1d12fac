/** Port for the prebuilt static files of a web page, each of which may be available in several content encodings. */

/** One static file of a web page, with its headers and encoded content. */
export interface PageFile {
  /** Value of the header `Content-Type`. */
  readonly type: string;
  /** Value of `ETag`, which changes with the content. */
  readonly tag: string;
  /** The content for each `Content-Encoding`; always includes `identity`. */
  readonly forms: Readonly<Record<string, Uint8Array>>;
}

/** Looks up the static files of one web page. */
export interface PageFiles {
  /** Returns a file by its relative path, such as `index.html`, or undefined if there is none. */
  find(path: string): PageFile | undefined;
}
