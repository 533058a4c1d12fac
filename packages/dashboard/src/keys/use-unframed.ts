/** Takes Kubernetes objects out of the frame in which kube-apiserver stores them if compression is on. */
import { frameMagic, readFrame } from "@etcd-ts/data";
import { inflate } from "../adapters/index.ts";
import { type ByteString, fromArray, toArray } from "../lib/byte-string.ts";
import { useRequest } from "../ui/index.ts";

/**
 * Returns the content of each framed value, and any other value or a damaged frame as it is. Returns undefined while it
 * works.
 */
export function useUnframed(values: readonly ByteString[]): readonly ByteString[] | undefined {
  const hasFrame = values.some((value) => value.startsWith(frameMagic));
  const { value: done } = useRequest(
    async () => (hasFrame ? { values, contents: await Promise.all(values.map(unframed)) } : undefined),
    { about: values },
  );

  if (!hasFrame) return values;
  // For one render after a change, the result is still that of the previous values.
  return done?.values.every((value, at) => value === values[at]) ? done.contents : undefined;
}

async function unframed(value: ByteString): Promise<ByteString> {
  const frame = readFrame(toArray(value));
  if (frame?.kind === "stored") return fromArray(frame.body);

  const content = frame?.kind === "deflate" ? await inflate(frame.body, frame.plainBytes) : undefined;
  return content === undefined ? value : fromArray(content);
}
