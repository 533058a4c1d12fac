/** The one way to ask other servers for their status. */
import { fieldsOf, validated } from "../../../lib/json-schema.ts";
import { within } from "../../../lib/wait.ts";
import type { Clock, PeerClient, PeerRequest } from "../../../ports/index.ts";
import type { DataCopy } from "../copies/data-copy.ts";
import { joinPaths, json, type Participant, type Requester, type StatusResponse, statusSchema } from "./protocol.ts";

const addressesMax = 32;

/** The content and the reach of a survey. */
export interface SurveyOptions extends Requester {
  /** The URLs to leave out, such as the server's own. */
  readonly except?: readonly string[];
  /**
   * Whether to send exactly one request to each URL. Otherwise the survey covers all addresses of each host, and also a
   * leader that the responses name at another URL.
   */
  readonly isDirect?: boolean;
}

/** Requests the status at each distinct URL, all at once. Never rejects. */
export async function surveyPeers(
  client: PeerClient,
  urls: readonly string[],
  { except = [], isDirect = false, ...requester }: SurveyOptions = {},
): Promise<StatusResponse[]> {
  const request = { method: "POST", path: joinPaths.status, body: json(requester) } as const;
  const send = isDirect ? requestStatus : requestAtAllAddresses;
  const ask = async (all: readonly string[]) =>
    (await Promise.all([...new Set(all)].map((url) => send(client, url, request)))).flat();

  const asked = urls.filter((url) => !except.includes(url));
  const listed = await ask(asked);
  if (isDirect || listed.some(isLeader)) return listed;

  const leaderUrls = listed.flatMap(({ status }) => status?.leaderUrls ?? []);
  return [...listed, ...(await ask(leaderUrls.filter((url) => !asked.includes(url))))];
}

/** Returns whether a response comes from a leader that its quorum has confirmed. */
export function isLeader({ status }: StatusResponse): boolean {
  return status?.isLeader === true;
}

/** Returns all peer URLs of these members. */
export function peerUrlsOf(members: readonly Pick<Participant, "peerUrls">[] = []): string[] {
  return members.flatMap(({ peerUrls }) => peerUrls);
}

/** Returns one peer URL of each of these members. */
export function firstUrlsOf(members: readonly Pick<Participant, "peerUrls">[] = []): string[] {
  return members.flatMap(({ peerUrls }) => peerUrls.slice(0, 1));
}

/** Returns the copies that the responders have shown. */
export function copiesIn(responses: readonly StatusResponse[]): DataCopy[] {
  return responses.flatMap(({ status }) => status?.copy ?? []);
}

/** Returns a client whose requests have a shorter timeout. */
export function withTimeout(client: PeerClient, clock: Clock, timeoutMs: number): PeerClient {
  return {
    resolve: async (url) => (await client.resolve?.(url)) ?? [],
    async ask(url, request) {
      const response = await within(clock, timeoutMs, client.ask(url, request));
      if (response === undefined) throw new Error("request timed out");
      return response;
    },
  };
}

/** Requests a status at every address of a URL's host, because one name may stand for several members. */
async function requestAtAllAddresses(client: PeerClient, url: string, request: PeerRequest): Promise<StatusResponse[]> {
  const addresses = (await client.resolve?.(url))?.slice(0, addressesMax) ?? [];
  if (addresses.length < 2) return [await requestStatus(client, url, request)];

  const responses = await Promise.all(
    addresses.map(async (address) => ({
      ...(await requestStatus(client, url, { ...request, address })),
      isV6: address.includes(":"),
    })),
  );
  const reached = responses.filter(({ hasResponded }) => hasResponded);
  if (reached.length === 0) return responses.slice(0, 1);

  // Keep an address that did not respond, as a member that is down, unless the host name is one member's own or no
  // address of that IP family responded.
  if (reached.some(({ status }) => status?.self?.peerUrls.includes(url))) return reached;
  return responses.filter(({ isV6 }) => reached.some((other) => other.isV6 === isV6));
}

/** Requests the status of one URL. Never rejects. */
async function requestStatus(client: PeerClient, url: string, request: PeerRequest): Promise<StatusResponse> {
  try {
    const { status, body } = await client.ask(url, request);
    const decoded = status === 200 ? validated(statusSchema, fieldsOf(body)) : undefined;
    if (decoded !== undefined) return { url, status: decoded, hasResponded: true };
    const error = status === 503 ? "it is starting" : `it does not support --join (HTTP ${status})`;
    return { url, error, hasResponded: true };
  } catch (error) {
    return { url, error: (error as Error).message, hasResponded: false };
  }
}
