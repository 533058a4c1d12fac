/** Configures the AWS SDK from an archive's URL, the AWS environment variables and the AWS profile, in this order. */

import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import type { Agent } from "node:http";
import type { PutObjectCommandInput, S3ClientConfig } from "@aws-sdk/client-s3";
import { type ProxyChoice, parseProxy, proxyOfEnvironment, withReason } from "@etcd-ts/wire/node";
import type { S3Location } from "../../features/backup/archive/index.ts";
import { type AgentHooks, forwardingAgent, tunnellingAgent } from "../http/proxy-agents.ts";
import { loadConfig, S3ServiceException } from "./aws-sdk.ts";

/** Timeouts in milliseconds for establishing a connection, and for a connection without traffic. */
const timeouts = { connectionTimeout: 5_000, socketTimeout: 15_000 };
const pooling = { keepAlive: true, maxSockets: 50 };

/** Returns the configuration of a client. Rejects if the CA bundle or a proxy's address is invalid. */
export async function s3ConfigOf(
  location: S3Location,
  credentials: S3ClientConfig["credentials"],
): Promise<S3ClientConfig> {
  const endpoint =
    location.endpoint ?? (process.env["AWS_ENDPOINT_URL_S3"] || process.env["AWS_ENDPOINT_URL"] || undefined);
  const isAws = endpoint === undefined;
  const ca = await readCaBundle();
  const proxyFor = proxyChoiceOf(location);
  return {
    ...(!isAws && { endpoint }),
    ...(credentials && { credentials }),
    // The default is us-east-1, because AWS redirects from there to the bucket's region.
    region: location.region ?? (await setting("region", ["AWS_REGION", "AWS_DEFAULT_REGION"])) ?? "us-east-1",
    followRegionRedirects: isAws,
    forcePathStyle: location.forcePathStyle ?? !isAws,
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED",
    expectContinueHeader: false,
    requestHandler: {
      ...timeouts,
      httpAgent: closingAfterRejectedUploads(forwardingAgent(proxyFor, pooling)),
      httpsAgent: closingAfterRejectedUploads(tunnellingAgent(proxyFor, { ...pooling, ca })),
    },
  };
}

/**
 * Returns the PutObject parameters of an upload: the body, its checksum, and the server-side encryption that the
 * location requests.
 */
export function putRequest({ sse, kmsKeyId }: S3Location, bytes: Uint8Array): Partial<PutObjectCommandInput> {
  // Buckets with Object Lock require a checksum, and Content-MD5 is the one that every S3 server supports.
  const ContentMD5 = createHash("md5").update(bytes).digest("base64");
  return { Body: bytes, ContentMD5, ServerSideEncryption: sse, SSEKMSKeyId: kmsKeyId };
}

/**
 * Describes a failure. The text of a server's error is left out, because it can quote the access key or the session
 * token.
 */
export function describeS3Failure(error: Error): string {
  const status = (error as Partial<S3ServiceException>).$metadata?.httpStatusCode;
  if (error instanceof S3ServiceException) return `${error.name} (HTTP ${status})`;
  // Only a service's own error has a fault, and the other services that the client calls provide credentials.
  if ("$fault" in error)
    return `cannot get AWS credentials: ${error.name} (HTTP ${status}): check the role and its trust policy`;
  if (status !== undefined) return `unexpected response (HTTP ${status}): check the S3 endpoint`;
  if (error.name === "CredentialsProviderError") {
    return "no AWS credentials found: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use an AWS profile or role";
  }
  return withReason(error).message || ((error as NodeJS.ErrnoException).code ?? error.name);
}

/**
 * Makes an HTTP agent close any connection on which an upload was rejected. MinIO closes such a connection a little
 * later, without sending `Connection: close`. If several conditional writes had lost their races, the dead connections
 * in the pool would use up the retries of the next request.
 */
function closingAfterRejectedUploads<Kind extends Agent>(agent: Kind): Kind {
  const hooks = agent as unknown as AgentHooks;
  const addRequest = hooks.addRequest.bind(agent);
  hooks.addRequest = (request, destination) => {
    request.once("response", ({ statusCode = 0 }) => {
      if (request.method === "PUT" && statusCode >= 400) request.shouldKeepAlive = false;
    });
    addRequest(request, destination);
  };
  return agent;
}

/** Returns the first of the environment variables that is not empty, or else the profile's setting. */
function setting(name: string, variables: readonly string[]): Promise<string | undefined> {
  return loadConfig<string | undefined>({
    environmentVariableSelector: (env) => variables.map((variable) => env[variable]).find(Boolean),
    configFileSelector: (profile) => profile[name] || undefined,
    default: undefined,
  })();
}

/**
 * Returns the PEM bundle named by `AWS_CA_BUNDLE` or the profile, if any. As in the AWS CLI, it replaces the default
 * CAs.
 */
async function readCaBundle(): Promise<string | undefined> {
  const path = await setting("ca_bundle", ["AWS_CA_BUNDLE"]);
  if (path === undefined) return undefined;

  const origin = "the CA bundle of AWS_CA_BUNDLE or the profile's ca_bundle";
  const bundle = await readFile(path, "utf8").catch((error: Error) => {
    throw new Error(`cannot read ${origin}: ${error.message}`);
  });
  if (!/-----BEGIN (TRUSTED )?CERTIFICATE-----/.test(bundle))
    throw new Error(`${origin}, ${path}, holds no PEM certificate`);
  return bundle;
}

function proxyChoiceOf({ proxy }: S3Location): ProxyChoice {
  if (proxy === "env") return proxyOfEnvironment(process.env);
  const address = proxy === undefined ? undefined : parseProxy(proxy);
  return () => address;
}
