/** The rows of the v3 reference's field tables, from the comments in the `.proto` files. */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import protobuf from "protobufjs";
import { repositoryRoot } from "../tidy/index.ts";

const folder = join(repositoryRoot, "packages/proto/schema/api");

/** Describes each message of the API once, where it is first used. */
export class FieldTables {
  readonly #root = new protobuf.Root();
  readonly #described = new Set<protobuf.Type>();

  constructor() {
    this.#root.resolvePath = (_importer, name) =>
      name.startsWith("google/") ? createRequire(import.meta.url).resolve(`protobufjs/${name}`) : join(folder, name);
    this.#root.loadSync(readdirSync(folder), { keepCase: true, alternateCommentMode: true });
  }

  /**
   * Returns the rows of the messages with these full names, and of those inside them, that no earlier call has
   * returned. A response's `header` is left out. Throws if a field or an enum value has no comment.
   */
  rowsOf(typeNames: readonly string[]): string[][] {
    return typeNames.flatMap((name) => this.#rowsOf(this.#root.lookupType(name)));
  }

  #rowsOf(type: protobuf.Type): string[][] {
    if (this.#described.has(type)) return [];
    this.#described.add(type);

    const fields = type.fieldsArray.filter(({ name }) => name !== "header");
    const rows = fields.map((field, at) => [
      at === 0 ? `**${type.name}**` : "",
      `\`${field.name}\``,
      typeOf(field),
      meaningOf(field),
    ]);

    const inner = fields.map(({ resolvedType }) => resolvedType).filter((one) => one instanceof protobuf.Type);
    return [...rows, ...inner.flatMap((one) => this.#rowsOf(one))];
  }
}

function typeOf(field: protobuf.Field): string {
  const { resolvedType, type, repeated, partOf } = field.resolve() as protobuf.Field;
  const name = resolvedType instanceof protobuf.Enum ? "enum" : (resolvedType?.name ?? type);
  return `${repeated ? "list of " : ""}${name}${partOf ? " (one of)" : ""}`;
}

function meaningOf({ fullName, comment, resolvedType }: protobuf.Field): string {
  const sentences = [textOf(comment, fullName)];
  if (resolvedType instanceof protobuf.Enum) {
    for (const name of Object.keys(resolvedType.values))
      sentences.push(`\`${name}\`: ${textOf(resolvedType.comments[name], `${fullName}.${name}`)}`);
  }
  return sentences.join(" ");
}

function textOf(comment: string | null | undefined, owner: string): string {
  assert(comment, `${owner} needs a comment in its .proto file`);
  return comment.replaceAll("\n", " ");
}
