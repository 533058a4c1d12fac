import assert from "node:assert/strict";
import { test } from "node:test";
import { parseArchiveUrl } from "./archive-url.ts";

test("a file URL names an absolute folder, with or without percent-encoding", () => {
  const paths = {
    "file:///a/b/": "/a/b",
    "file://localhost/a": "/a",
    "file:/a": "/a",
    "file:///a%20b": "/a b",
    "file:///100% #1": "/100% #1",
  };
  for (const [url, path] of Object.entries(paths)) assert.equal((parseArchiveUrl(url) as { path: string }).path, path);
  for (const url of ["file://backups", "file://./a", "file:a", "file:///", "/a", "gs://a"])
    assert.throws(() => parseArchiveUrl(url), /file:\/\/\//);
});

test("an S3 URL has a bucket, a prefix and optional settings", () => {
  assert.deepEqual(parseArchiveUrl("s3://b.1/x//y/?endpoint=http://127.0.0.1:9000&region=r&force-path-style=false"), {
    kind: "s3",
    url: "s3://b.1/x/y",
    bucket: "b.1",
    prefix: "x/y/",
    endpoint: "http://127.0.0.1:9000",
    region: "r",
    forcePathStyle: false,
    proxy: undefined,
    sse: undefined,
    kmsKeyId: undefined,
  });
  assert.equal((parseArchiveUrl("s3://b") as { prefix: string }).prefix, "");
});

test("a file URL may set a mode, and the error for an invalid mode, proxy or encryption setting names the parameter", () => {
  assert.deepEqual(parseArchiveUrl("file:///a?b/?mode=0640"), {
    kind: "folder",
    url: "file:///a?b",
    path: "/a?b",
    mode: 0o640,
  });
  for (const mode of ["0777", "0666", "rw", ""]) assert.throws(() => parseArchiveUrl(`file:///a?mode=${mode}`), /mode/);
  assert.throws(() => parseArchiveUrl("s3://b?proxy=socks5://h"), /proxy of an S3 URL/);
  assert.throws(() => parseArchiveUrl("s3://b?sse=kms"), /one of AES256/);
  for (const query of ["sse=AES256&sse-kms-key-id=k", "sse-kms-key-id=", "sse-kms-key-id=a%0Ab"])
    assert.throws(() => parseArchiveUrl(`s3://b?${query}`), /sse-kms-key-id/);
});

test("credentials in a URL are rejected, and not repeated in the error", () => {
  const urls = [
    "s3://id:hunter2@b/p",
    "s3://id:a/hunter2@b",
    "s3://b?secret=hunter2",
    "s3://b?endpoint=http://id:hunter2@h",
    "https://id:hunter2@h/b",
  ];
  for (const url of urls)
    assert.throws(
      () => parseArchiveUrl(url),
      ({ message }: Error) => !message.includes("hunter2"),
    );
});
