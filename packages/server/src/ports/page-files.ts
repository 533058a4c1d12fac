/** The prebuilt static files of a web page, with their content encodings. */

/** One file, ready to be sent. */
export interface PageFile {
  /** Value of the header `Content-Type`. */
  readonly type: string;
  /** Value of `ETag`, which changes with the content. */
  readonly tag: string;
  /** The content for each `Content-Encoding`; always includes `identity`. */
  readonly forms: Readonly<Record<string, Uint8Array>>;
}

/** Finds the files of one page. */
export interface PageFiles {
  /** Returns a file by its relative path, such as `index.html`, or undefined if there is none. */
  find(path: string): PageFile | undefined;
}
