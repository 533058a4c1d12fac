/** Parses the URL of an archive. A URL that is rejected may contain credentials, so no error quotes it. */

/** An archive in a local or mounted folder. */
export interface FolderLocation {
  readonly kind: "folder";
  readonly url: string;
  readonly path: string;
}

/** An archive in an S3 bucket. Settings that are undefined come from the AWS environment variables and config files. */
export interface S3Location {
  readonly kind: "s3";
  /** The URL without its query. */
  readonly url: string;
  readonly bucket: string;
  /** The start of every object key. It is empty, or ends in `/`. */
  readonly prefix: string;
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
  readonly forcePathStyle: boolean | undefined;
}

/** The place where an archive is stored. */
export type ArchiveLocation = FolderLocation | S3Location;

const s3Parameters = ["endpoint", "region", "force-path-style"];

/** Returns whether a command line argument is a URL, as opposed to a file name. */
export function isArchiveUrl(text: string): boolean {
  return /^(?:[a-z][a-z0-9+.-]*:\/\/|file:\/)/i.test(text);
}

/** Parses `file:///dir` or `s3://bucket/prefix`. Throws an error that says what is wrong. */
export function parseArchiveUrl(text: string): ArchiveLocation {
  if (/^file:/i.test(text)) return parseFolder(text.slice("file:".length));
  if (/^s3:\/\//i.test(text)) return parseS3(text.slice("s3://".length));
  throw new Error("an archive URL must have the form file:///absolute/path or s3://bucket/prefix");
}

function parseFolder(rest: string): FolderLocation {
  const path = /^(?:\/\/(?:localhost)?(?=\/)|(?!\/\/))(\/.*)$/s.exec(rest)?.[1]?.replace(/\/+$/, "");
  if (path === undefined || path === "") {
    throw new Error("a file URL needs three slashes and the absolute path of a folder, as in file:///var/backups/etcd");
  }
  return { kind: "folder", url: `file://${path}`, path: unescaped(path) };
}

function parseS3(rest: string): S3Location {
  if (/@|%40/.test(rest)) {
    throw new Error(
      "an S3 URL must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use an AWS profile or role",
    );
  }
  const [, bucket, path = "", query = ""] = /^([\w.-]+)(\/[^?]*)?(?:\?(.*))?$/s.exec(rest) ?? [];
  if (bucket === undefined) {
    throw new Error("an S3 URL must start with a bucket name, as in s3://bucket/prefix?endpoint=https://host:9000");
  }
  const parameters = new URLSearchParams(query);
  if ([...parameters.keys()].some((name) => !s3Parameters.includes(name))) {
    throw new Error(`an S3 URL accepts only the query parameters ${s3Parameters.join(", ")}`);
  }
  const [endpoint, region, pathStyle] = s3Parameters.map((name) => parameters.get(name) ?? undefined);
  if (endpoint !== undefined && !(/^https?:\/\/[^?#]+$/i.test(endpoint) && URL.canParse(endpoint))) {
    throw new Error("the endpoint of an S3 URL must be an HTTP or HTTPS URL, as in ?endpoint=https://host:9000");
  }
  if (pathStyle !== undefined && pathStyle !== "true" && pathStyle !== "false") {
    throw new Error("force-path-style in an S3 URL must be true or false");
  }
  const folders = path.split("/").filter((folder) => folder !== "");
  return {
    kind: "s3",
    url: ["s3:/", bucket, ...folders].join("/"),
    bucket,
    prefix: folders.map((folder) => `${unescaped(folder)}/`).join(""),
    endpoint,
    region,
    forcePathStyle: pathStyle === undefined ? undefined : pathStyle === "true",
  };
}

/** Decodes percent escapes. A path in which `%` does not start a valid escape is taken literally. */
function unescaped(path: string): string {
  try {
    return decodeURIComponent(path);
  } catch {
    return path;
  }
}
