/** Parses the URL of an archive. A URL that is rejected may contain credentials, so no error quotes it. */
import { localPathOf } from "../../../lib/file-url.ts";

/** An archive in a local or mounted folder. */
export interface FolderLocation {
  readonly kind: "folder";
  readonly url: string;
  readonly path: string;
  /** The permission bits of new files. */
  readonly mode: number;
}

/** An archive in an S3 bucket. Settings that are undefined come from the AWS environment variables and config files. */
export interface S3Location {
  readonly kind: "s3";
  /** The URL without its query. */
  readonly url: string;
  readonly bucket: string;
  /** The prefix of every object key. It is empty, or ends in `/`. */
  readonly prefix: string;
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
  readonly forcePathStyle: boolean | undefined;
  /** The URL of an HTTP proxy, or `env` to take it from variables such as `HTTPS_PROXY`. Default: no proxy. */
  readonly proxy: string | undefined;
  /** The server-side encryption that uploads request. Default: the bucket's own setting. */
  readonly sse: (typeof sseAlgorithms)[number] | undefined;
  readonly kmsKeyId: string | undefined;
}

/** The place where an archive is stored. */
export type ArchiveLocation = FolderLocation | S3Location;

const s3Parameters = ["endpoint", "region", "force-path-style", "proxy", "sse", "sse-kms-key-id"];
const sseAlgorithms = ["AES256", "aws:kms", "aws:kms:dsse"] as const;

/** Returns whether a command line argument is a URL, as opposed to a file name. */
export function isArchiveUrl(text: string): boolean {
  return /^(?:[a-z][a-z0-9+.-]*:\/\/|file:\/)/i.test(text);
}

/** Parses `file:///dir` or `s3://bucket/prefix`. Throws an error that says what is wrong. */
export function parseArchiveUrl(text: string): ArchiveLocation {
  if (/^file:/i.test(text)) return parseFolder(text.slice("file:".length));
  if (/^s3:\/\//i.test(text)) return parseS3(text.slice("s3://".length));
  throw new Error("the URL must have the form file:///absolute/path or s3://bucket/prefix");
}

function parseFolder(text: string): FolderLocation {
  // Only a trailing `?mode=` is a query. Any other question mark is part of the path.
  const [, rest = text, mode = "600"] = /^(.*)\?mode=([^/]*)$/s.exec(text) ?? [];
  if (!/^0?6[046][04]$/.test(mode)) {
    throw new Error("the mode of a file URL must be 0600, 0640, 0644, 0660 or 0664, as in file:///backups?mode=0640");
  }

  const path = /^(?:\/\/(?:localhost)?(?=\/)|(?!\/\/))(\/.*)$/s.exec(rest)?.[1]?.replace(/\/+$/, "");
  if (path === undefined || path === "") {
    throw new Error(
      "a file URL needs three slashes and the absolute path of a folder, " +
        "as in file:///var/backups/etcd or file:///C:/backups",
    );
  }
  return { kind: "folder", url: `file://${path}`, path: localPathOf(unescaped(path)), mode: Number.parseInt(mode, 8) };
}

function parseS3(rest: string): S3Location {
  if (/@|%40/.test(rest)) {
    throw new Error(
      "an S3 URL must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, " +
        "or use an AWS profile or role. For a proxy with a password, set HTTPS_PROXY and pass proxy=env",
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

  const [endpoint, region, pathStyle, proxy] = s3Parameters.map((name) => parameters.get(name) ?? undefined);
  if (endpoint !== undefined && !(/^https?:\/\/[^?#]+$/i.test(endpoint) && URL.canParse(endpoint))) {
    throw new Error("the endpoint of an S3 URL must be an HTTP or HTTPS URL, as in ?endpoint=https://host:9000");
  }
  if (pathStyle !== undefined && pathStyle !== "true" && pathStyle !== "false") {
    throw new Error("force-path-style in an S3 URL must be true or false");
  }

  if (proxy !== undefined && proxy !== "env" && !(/^http:\/\//i.test(proxy) && URL.canParse(proxy))) {
    throw new Error(
      "the proxy of an S3 URL must be an HTTP URL, as in ?proxy=http://host:3128, or env for HTTPS_PROXY",
    );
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
    proxy,
    ...parseEncryption(parameters),
  };
}

function parseEncryption(parameters: URLSearchParams): Pick<S3Location, "sse" | "kmsKeyId"> {
  const kmsKeyId = parameters.get("sse-kms-key-id") ?? undefined;
  const written = parameters.get("sse") ?? (kmsKeyId === undefined ? undefined : "aws:kms");
  const sse = sseAlgorithms.find((name) => name.toLowerCase() === written?.toLowerCase());
  if (written !== undefined && sse === undefined)
    throw new Error(`sse in an S3 URL must be one of ${sseAlgorithms.join(", ")}`);
  if (kmsKeyId !== undefined && (sse === "AES256" || !/^[!-~]+$/.test(kmsKeyId)))
    throw new Error("sse-kms-key-id in an S3 URL must be the ID, alias or ARN of a KMS key, and needs sse=aws:kms");
  return { sse, kmsKeyId };
}

/** Decodes percent escapes. A path in which `%` does not start a valid escape is taken literally. */
function unescaped(path: string): string {
  try {
    return decodeURIComponent(path);
  } catch {
    return path;
  }
}
