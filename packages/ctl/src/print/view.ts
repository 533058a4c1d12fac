/**
 * Defines View, which holds a response and its output formats. A command creates the view, and `--write-out` selects
 * the format.
 */
import type { MessageType, ResponseHeader } from "@etcd-ts/proto";
import { ExitError, exitCodes, type Piece } from "../ports/index.ts";
import { formatTable, type Rows } from "./format-table.ts";
import { messageJson } from "./message-json.ts";

/** The output formats that `--write-out` accepts. */
export const formats = ["fields", "json", "protobuf", "simple", "table"] as const;
export type Format = (typeof formats)[number];

/** A function that decodes a key's value into lines of text that are safe for a terminal. */
export type ValueDecoder = (pair: { readonly key: Uint8Array; readonly value: Uint8Array }) => string;

/** How bytes and IDs are formatted. */
export interface Style {
  readonly isHex: boolean;
  /** Whether the `simple` format omits the keys. */
  readonly valuesOnly: boolean;
  /** The function that decodes values in the `simple` format. Without it, they are not decoded. */
  readonly decoder?: ValueDecoder | undefined;
}

/** The output formats of one response. A missing format is one that etcdctl does not offer for it. */
export interface View {
  simple(style: Style): Iterable<Piece>;
  fields?(style: Style): Iterable<Piece>;
  json?(style: Style): string;
  protobuf?(): Uint8Array;
  table?(): Rows;
}

/** Returns the format that `--write-out` names. Throws an ExitError if there is none of that name. */
export function formatNamed(name: string): Format {
  if (!formats.includes(name as Format)) throw new ExitError(exitCodes.badFeature, "unsupported output format");
  return name as Format;
}

/** Returns the pieces to print for a view. Throws an ExitError if the view does not support the format. */
export function showView(view: View, { format, ...style }: Style & { readonly format: Format }): Iterable<Piece> {
  const pieces = ((): Iterable<Piece> | undefined => {
    switch (format) {
      case "simple":
        return view.simple(style);
      case "fields":
        return view.fields?.(style);
      case "json":
        return view.json === undefined ? undefined : [`${view.json(style)}\n`];
      case "protobuf":
        return view.protobuf === undefined ? undefined : [view.protobuf()];
      case "table":
        return view.table === undefined ? undefined : [formatTable(view.table())];
      default:
        return format satisfies never;
    }
  })();

  if (pieces === undefined) throw new ExitError(exitCodes.badFeature, `${format} not supported as output format`);
  return pieces;
}

/** The output formats that every message supports. */
export interface MessageForms {
  json(): string;
  protobuf(): Uint8Array;
}

/** Returns the JSON and protobuf output formats of a message. Both are generated from the message's type. */
export function messageForms<T>(type: MessageType<T>, message: T): MessageForms {
  return { json: () => messageJson(type, message), protobuf: () => type.encode(message) };
}

/** Returns the header lines of a response in the `fields` format. */
export function headerFields(header: ResponseHeader | undefined, { isHex }: Style): string {
  const { clusterId = 0n, memberId = 0n, revision = 0, raftTerm = 0 } = header ?? {};
  const id = (value: bigint): string => value.toString(isHex ? 16 : 10);
  const revisionLine = revision > 0 ? `"Revision" : ${revision}\n` : "";
  return `"ClusterID" : ${id(clusterId)}\n"MemberID" : ${id(memberId)}\n${revisionLine}"RaftTerm" : ${raftTerm}\n`;
}

/** Formats a lease id as etcdctl prints and accepts it: in hexadecimal, padded with zeros to sixteen characters. */
export function leaseName(id: bigint): string {
  return id < 0n ? `-${(-id).toString(16).padStart(15, "0")}` : id.toString(16).padStart(16, "0");
}
