/** The Node implementation of the cryptography, file and network access that `etcdutl init` and `etcdutl cert` need. */
import type { IncomingMessage } from "node:http";
import type { TLSSocket } from "node:tls";
import { parseArchiveUrl } from "@etcd-ts/server/node";
import { TlsDialer } from "@etcd-ts/wire/node";
import type { Probe, ProbeResult, Provisioning } from "../../ports/index.ts";
import { openClusterFolder } from "./node-cluster-folder.ts";
import { nodePki } from "./node-pki.ts";

const probeTimeoutMs = 10_000;
const responseLengthMax = 16 << 20;
/** Matches the error codes of a connection that the server has closed, with or without a TLS alert. */
const closedByServer = /^(ECONNRESET|EPIPE|ERR_SSL_.*ALERT.*)$/;

/** Implements `Provisioning` with Node's cryptography, file system and network. */
export const nodeProvisioning: Provisioning = {
  pki: nodePki,
  openFolder: openClusterFolder,
  probe,
  checkStoreUrl: (url) => void parseArchiveUrl(url),
};

async function probe({ url, ca, cert, key }: Probe): Promise<ProbeResult> {
  const { get } = await import("node:https");
  const signal = AbortSignal.timeout(probeTimeoutMs);
  const options = { ...new TlsDialer({ ca, cert, key }).requestOptions(), signal };

  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get(url, options, resolve).on("error", reject);
    });

    const hosts = hostsOf(response.socket as TLSSocket);

    let text = "";
    for await (const chunk of response.setEncoding("utf8")) {
      text += chunk;
      if (text.length > responseLengthMax) break;
    }

    return { ok: true, status: response.statusCode ?? 0, text, hosts };
  } catch (error) {
    const { code = "", message } = error as NodeJS.ErrnoException;
    const reason = signal.aborted ? "timed out" : message;
    return { ok: false, error: reason, isClosed: closedByServer.test(code), rejection: rejectionOf(code) };
  }
}

/** Returns the DNS names and IP addresses in the certificate of a connection's server. */
function hostsOf(socket: TLSSocket): string[] {
  const names = socket.getPeerX509Certificate()?.subjectAltName?.split(", ") ?? [];
  return names.flatMap((name) => /^(?:DNS|IP Address):(.*)/.exec(name)?.[1] ?? []);
}

/** Returns why a server's certificate was rejected, if Node's error code says that it was. */
function rejectionOf(code: string): "unknown CA" | "invalid" | undefined {
  if (/^UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)|SELF_SIGNED|^CERT_SIGNATURE_FAILURE$/.test(code)) return "unknown CA";
  return /^(CERT_|ERR_TLS_CERT_|INVALID_PURPOSE)/.test(code) ? "invalid" : undefined;
}
