// `npm run api`: generates docs/api.md from the declarations that users get, with TypeDoc. With `--check`, fails if it
// is out of date.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build, install, root } from "./setup.mjs";

install();
build();
const { Application, Comment, ReflectionKind } = await import("typedoc");
const { default: ts } = await import("typescript");

const page = join(root, "docs/api.md");
const sections = [
  ["Classes", ReflectionKind.Class],
  ["Options and results", ReflectionKind.Interface],
  ["Types", ReflectionKind.TypeAlias],
  ["Functions and constants", ReflectionKind.Function | ReflectionKind.Variable],
];

// Matches the types exported only for the gRPC proxy and the embedded server. The page omits them and the members that
// use them.
const plumbing =
  /\b(Caller|ClientPorts|ClockJumps|Interval|KeySpace|StreamCall|StreamListener|Subscription|Target|Transport|WatchHub|WatchListener)\b/;

const declared = await readDeclarations(join(root, "dist/types/index.d.ts"));
const children = declared.filter(({ name }) => !plumbing.test(name));
const groups = sections.map(([title, kind]) => [title, children.filter((child) => child.kindOf(kind))]);
const text = `${[
  "# API reference",
  "The API that `etcd-ts` exports for applications. `@etcd-ts/client` exports the same, without the embedded server. For an introduction, see [the client](client.md) and [embedding](embedding.md).",
  "This page is generated from the doc comments by `npm run api`.",
  ...groups.map(
    ([title, all]) => `**${title}:** ${all.map(({ name }) => `[${name}](#${name.toLowerCase()})`).join(", ")}`,
  ),
  ...groups.flatMap(([title, all]) => [`## ${title}`, ...all.flatMap(describeExport)]),
].join("\n\n")}\n`;

if (!process.argv.includes("--check")) writeFileSync(page, text);
else if (readFileSync(page, "utf8") !== text) {
  console.error("docs/api.md is out of date: run `npm run api`");
  process.exit(1);
}

async function readDeclarations(entry) {
  const options = { entryPoints: [entry], excludeInternal: true, excludeExternals: true, sort: ["source-order"] };
  const app = await Application.bootstrap(
    { ...options, readme: "none", skipErrorChecking: true, logLevel: "Error" },
    [],
  );

  const compilerOptions = { strict: true, module: ts.ModuleKind.NodeNext, target: ts.ScriptTarget.ES2023, types: [] };
  app.options.setCompilerOptions([entry], compilerOptions, undefined);

  const project = await app.convert();
  if (project === undefined) throw new Error(`TypeDoc could not read ${entry}`);
  return project.children.toSorted((one, two) => one.name.localeCompare(two.name, "en"));
}

/**
 * Returns the Markdown paragraphs that document one export: its comment, its base types, and a list of its own members.
 */
function describeExport(declaration) {
  const { name, type, signatures, extendedTypes = [], typeParameters } = declaration;
  const bases = extendedTypes.filter((base) => base.reflection !== undefined || base.name === "Error");
  const isListedAtBase = (member) => bases.some((base) => member.inheritedFrom?.name.startsWith(`${base.name}.`));
  const members = (declaration.children ?? type?.declaration?.children ?? []).filter((one) => !isListedAtBase(one));
  const definition = type !== undefined && members.length === 0 ? `${name}${generics(typeParameters)}: ${type}` : "";

  return [
    `### ${name}`,
    definition !== "" ? `\`${definition}\`` : "",
    signatures === undefined ? summaryOf(declaration) : describeMember(declaration).join("\n"),
    bases.length > 0 ? `Also has the members of ${bases.map((base) => `\`${base}\``).join(" and ")}.` : "",
    members.flatMap(describeMember).join("\n"),
  ].filter((paragraph) => paragraph !== "");
}

function describeMember(member) {
  const { name, flags, getSignature, type } = member;
  const item = (code, ...commented) =>
    plumbing.test(code) ? [] : [`- \`${code}\` ${commented.map(summaryOf).find(Boolean) ?? ""}`.trimEnd()];

  // For `services`, list only the method names, because the full types would spell out every path and message.
  if (member.parent.name === "services")
    return [`- \`${name}\`: ${type.declaration.children.map((method) => `\`${method.name}\``).join(", ")}`];

  const signatures = member.signatures ?? (flags.isOptional ? undefined : type?.declaration?.signatures);
  if (signatures === undefined)
    return item(`${name}${flags.isOptional ? "?" : ""}: ${type ?? getSignature.type}`, member, getSignature);

  return signatures.flatMap((signature) => {
    const shown = (signature.parameters ?? []).filter((one) => !(one.flags.isOptional && plumbing.test(`${one.type}`)));
    const parameters = shown.map(
      (one) =>
        `${one.flags.isRest ? "..." : ""}${one.name.replace("__namedParameters", "options")}` +
        `${one.flags.isOptional ? "?" : ""}: ` +
        `${one.type}`,
    );
    const isConstructor = member.kindOf(ReflectionKind.Constructor);
    const head = isConstructor
      ? signature.name.replace(/^(new )?/, "new ")
      : `${flags.isStatic ? "static " : ""}${name}`;
    const call = `${head}${generics(signature.typeParameters)}(${parameters.join(", ")})`;
    return item(isConstructor ? call : `${call}: ${signature.type}`, signature, member);
  });
}

function generics(parameters = []) {
  return parameters.length === 0 ? "" : `<${parameters.map(({ name }) => name).join(", ")}>`;
}

function summaryOf(reflection) {
  return Comment.combineDisplayParts(reflection?.comment?.summary).replace(/\s+/g, " ");
}
