/**
 * Formats etcdctl's output for responses about members, their endpoints, alarms and downgrades.
 */
import {
  type AlarmResponse,
  AlarmResponse as AlarmResponseType,
  type DowngradeResponse,
  DowngradeResponse as DowngradeResponseType,
  etcdserverpb,
  type HashKVResponse,
  HashKVResponse as HashKVType,
  type Member,
  type MemberAddResponse,
  type MemberListResponse,
  MemberListResponse as MemberListType,
  type MessageType,
  type MoveLeaderResponse,
  MoveLeaderResponse as MoveLeaderType,
  quoteJson,
  type ResponseHeader,
  type StatusResponse,
  StatusResponse as StatusType,
} from "@etcd-ts/proto";
import type { Piece } from "../ports/index.ts";
import { goQuote } from "../text/index.ts";
import { formatBytes } from "./format-bytes.ts";
import type { Rows } from "./format-table.ts";
import { messageJson } from "./message-json.ts";
import { headerFields, messageForms, type Style, type View } from "./view.ts";

const idText = (id: bigint, { isHex }: Style): string => id.toString(isHex ? 16 : 10);
const wideId = (id: bigint | undefined): string => (id ?? 0n).toString(16).padStart(16);

/** The fields that all responses to membership changes share: the header and the resulting members. */
interface Change {
  readonly header: ResponseHeader | undefined;
  readonly members: Member[];
}

/** Shows the given confirmation message for a membership change. */
export function memberChangeView<T extends Change>(type: MessageType<T>, response: T, words: string): View {
  const { json, protobuf } = messageForms(type, response);
  return {
    json: ({ isHex }) => (isHex ? hexMembers(response) : json()),
    protobuf,
    simple: () => [`${words} cluster ${wideId(response.header?.clusterId)}\n`],
  };
}

/** Shows that a member was added. */
export function memberAddView(response: MemberAddResponse): View {
  const { member } = response;
  const words = `Member ${wideId(member?.id)} added${member?.isLearner ? " as learner" : ""} to`;
  return memberChangeView(etcdserverpb.MemberAddResponse, response, words);
}

/** Returns a membership response as JSON with hexadecimal IDs, which is the form that the command line accepts. */
function hexMembers(response: Change & { readonly member?: Member | undefined }): string {
  const { clusterId = 0n, memberId = 0n, revision = 0, raftTerm = 0 } = response.header ?? {};
  const header = {
    cluster_id: clusterId.toString(16),
    member_id: memberId.toString(16),
    ...(revision > 0 && { revision }),
    ...(raftTerm > 0 && { raft_term: raftTerm }),
  };

  const hexMember = ({ id, name, peerUrls, clientUrls, isLearner }: Member): object => ({
    ID: id.toString(16),
    ...(name !== "" && { name }),
    ...(peerUrls.length > 0 && { peerURLs: peerUrls }),
    ...(clientUrls.length > 0 && { clientURLs: clientUrls }),
    ...(isLearner && { isLearner }),
  });

  const { member, members } = response;
  return JSON.stringify({ header, ...(member && { member: hexMember(member) }), members: members.map(hexMember) });
}

/** Lists the members of a cluster. */
export function memberListView(response: MemberListResponse): View {
  const { header, members } = response;
  const rows = members.map(({ id, name, peerUrls, clientUrls, isLearner }) => {
    const status = name === "" ? "unstarted" : "started";
    return [id.toString(16), status, name, peerUrls.join(","), clientUrls.join(","), String(isLearner)];
  });
  return {
    ...memberChangeView(MemberListType, response, ""),
    simple: () => rows.map((row) => `${row.join(", ")}\n`),
    table: () => ({ titles: ["ID", "Status", "Name", "Peer Addrs", "Client Addrs", "Is Learner"], rows }),
    *fields(style): Generator<Piece> {
      yield headerFields(header, style);
      for (const { id, name, peerUrls, clientUrls, isLearner } of members) {
        yield `"ID" : ${idText(id, style)}\n"Name" : ${goQuote(name)}\n`;
        for (const url of peerUrls) yield `"PeerURL" : ${goQuote(url)}\n`;
        for (const url of clientUrls) yield `"ClientURL" : ${goQuote(url)}\n`;
        yield `"IsLearner" : ${isLearner}\n\n`;
      }
    },
  };
}

/** The health of one endpoint, and the duration of the check. */
export interface EndpointHealth {
  readonly endpoint: string;
  readonly health: boolean;
  readonly took: string;
  readonly error: string;
}

/** Shows the health of endpoints. In the simple format, the command itself reports unhealthy ones on stderr. */
export function healthView(list: readonly EndpointHealth[]): View {
  return {
    simple: () =>
      list
        .filter(({ error }) => error === "")
        .map(({ endpoint, took }) => `${endpoint} is healthy: successfully committed proposal: took = ${took}\n`),
    fields: () =>
      list.map(({ endpoint, health, took, error }) => {
        return `"Endpoint" : ${goQuote(endpoint)}\n"Health" : ${health}\n"Took" : ${took}\n"Error" : ${error}\n\n`;
      }),
    json: () => {
      const items = list.map(({ endpoint, health, took, error }) => {
        const reason = error === "" ? "" : `,"error":${quoteJson(error)}`;
        return `{"endpoint":${quoteJson(endpoint)},"health":${health},"took":${quoteJson(took)}${reason}}`;
      });
      return listJson(items);
    },
    table: () => ({
      titles: ["endpoint", "health", "took", "error"],
      rows: list.map(({ endpoint, health, took, error }) => [endpoint, String(health), took, error]),
    }),
  };
}

/** Formats a list as a JSON array, or as `null` if it is empty, because Go writes a nil slice as null. */
function listJson(items: readonly string[]): string {
  return items.length === 0 ? "null" : `[${items.join(",")}]`;
}

/** The response of one endpoint. */
export interface OfEndpoint<T> {
  readonly endpoint: string;
  readonly response: T;
}

const statusTitles = [
  "endpoint",
  "ID",
  "version",
  "storage version",
  "db size",
  "in use",
  "percentage not in use",
  "quota",
  "is leader",
  "is learner",
  "raft term",
  "raft index",
  "raft applied index",
  "errors",
  "downgrade target version",
  "downgrade enabled",
];

function statusRow({ endpoint, response }: OfEndpoint<StatusResponse>): string[] {
  const memberId = response.header?.memberId ?? 0n;
  const { dbSize, dbSizeInUse, downgradeInfo } = response;
  return [
    endpoint,
    memberId.toString(16),
    response.version,
    response.storageVersion,
    formatBytes(dbSize),
    formatBytes(dbSizeInUse),
    `${dbSize === 0 ? 0 : 100 - Math.floor((dbSizeInUse * 100) / dbSize)}%`,
    formatBytes(response.dbSizeQuota),
    String(response.leader === memberId),
    String(response.isLearner),
    String(response.raftTerm),
    String(response.raftIndex),
    String(response.raftAppliedIndex),
    response.errors.join(", "),
    downgradeInfo?.targetVersion ?? "",
    String(downgradeInfo?.enabled ?? false),
  ];
}

/** Shows the Status response of each endpoint, for `endpoint status`. */
export function statusView(list: readonly OfEndpoint<StatusResponse>[]): View {
  return {
    simple: () => list.map((one) => `${statusRow(one).join(", ")}\n`),
    table: () => ({ titles: statusTitles, rows: list.map(statusRow) }),
    json: () =>
      listJson(
        list.map(({ endpoint, response }) => {
          return `{"Endpoint":${quoteJson(endpoint)},"Status":${messageJson(StatusType, response)}}`;
        }),
      ),
    fields: (style) =>
      list.map(({ endpoint, response }) => {
        const { downgradeInfo } = response;
        // RaftTerm is among the header's fields.
        const fields = {
          Version: goQuote(response.version),
          StorageVersion: goQuote(response.storageVersion),
          DBSize: response.dbSize,
          DBSizeInUse: response.dbSizeInUse,
          DBSizeQuota: response.dbSizeQuota,
          Leader: response.leader,
          IsLearner: response.isLearner,
          RaftIndex: response.raftIndex,
          RaftAppliedIndex: response.raftAppliedIndex,
          Errors: `[${response.errors.join(" ")}]`,
          Endpoint: goQuote(endpoint),
          DowngradeTargetVersion: goQuote(downgradeInfo?.targetVersion ?? ""),
          DowngradeEnabled: downgradeInfo?.enabled ?? false,
        };
        const lines = Object.entries(fields).map(([name, value]) => `"${name}" : ${value}\n`);
        return `${headerFields(response.header, style)}${lines.join("")}\n`;
      }),
  };
}

/** Shows the HashKV response of each endpoint, for `endpoint hashkv`. */
export function hashKvView(list: readonly OfEndpoint<HashKVResponse>[]): View {
  const table: Rows = {
    titles: ["endpoint", "hash", "hash_revision"],
    rows: list.map(({ endpoint, response }) => [endpoint, String(response.hash), String(response.hashRevision)]),
  };
  return {
    simple: () => table.rows.map((row) => `${row.join(", ")}\n`),
    table: () => table,
    json: () =>
      listJson(
        list.map(({ endpoint, response }) => {
          return `{"Endpoint":${quoteJson(endpoint)},"HashKV":${messageJson(HashKVType, response)}}`;
        }),
      ),
    fields: (style) =>
      list.map(({ endpoint, response: { header, hash, hashRevision } }) => {
        const own = `"Endpoint" : ${goQuote(endpoint)}\n"Hash" : ${hash}\n"HashRevision" : ${hashRevision}\n\n`;
        return headerFields(header, style) + own;
      }),
  };
}

/** Shows the previous leader and the new one. */
export function moveLeaderView(response: MoveLeaderResponse, { from, to }: { from: bigint; to: bigint }): View {
  return {
    ...messageForms(MoveLeaderType, response),
    simple: () => [`Leadership transferred from ${from.toString(16)} to ${to.toString(16)}\n`],
  };
}

/** Shows that `downgrade validate`, `downgrade enable` or `downgrade cancel` succeeded. */
export function downgradeView(response: DowngradeResponse, step: "validate" | "enable" | "cancel"): View {
  return {
    ...messageForms(DowngradeResponseType, response),
    simple: () => [`Downgrade ${step} success, cluster version ${response.version}\n`],
  };
}

const alarmNames = ["NONE", "NOSPACE", "CORRUPT"];

/** Lists the cluster's active alarms. */
export function alarmView(response: AlarmResponse): View {
  const { header, alarms } = response;
  return {
    ...messageForms(AlarmResponseType, response),
    simple: () =>
      alarms.map(({ memberId, alarm }) => {
        const parts = [
          memberId === 0n ? "" : `memberID:${memberId}`,
          alarm === 0 ? "" : `alarm:${alarmNames[alarm] ?? alarm}`,
        ];
        return `${parts.filter((part) => part !== "").join(" ")}\n`;
      }),
    fields: (style) => [
      headerFields(header, style),
      ...alarms.map(({ memberId, alarm }) => {
        return `"MemberID" : ${idText(memberId, style)}\n"AlarmType" : ${alarmNames[alarm] ?? alarm}\n\n`;
      }),
    ],
  };
}
