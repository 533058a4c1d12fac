/** Parses HTTP basic authentication headers (RFC 7617) in the same way as Go. */
import { decodeText } from "@etcd-ts/proto";
import { decodeBase64 } from "@etcd-ts/wire";

/** A user name and a password. */
export interface BasicCredentials {
  readonly name: string;
  readonly password: string;
}

/** Returns the credentials in an `Authorization` header; undefined for another scheme or a malformed value. */
export function parseBasicCredentials(header: string): BasicCredentials | undefined {
  const encoded = /^basic (.*)$/i.exec(header)?.[1];
  if (encoded === undefined) return undefined;
  if (!/^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/.test(encoded)) return undefined;
  const text = decodeText(decodeBase64(encoded)!);
  const at = text.indexOf(":");
  return at < 0 ? undefined : { name: text.slice(0, at), password: text.slice(at + 1) };
}
