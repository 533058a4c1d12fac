// `node scripts/generate-kubernetes.mjs VERSION`: writes src/kubernetes/generated/table.ts from the Go modules
// k8s.io/api and k8s.io/apimachinery of that version, such as v0.37.2. Needs `go`, which downloads them.
// src/kubernetes/schema.ts describes the table.
//
// Numbers and types come from the .proto files. Only the Go struct tags tell a field's JSON name, and when JSON inlines
// or omits it.
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import protobuf from "protobufjs";

const meta = ".k8s.io.apimachinery.pkg.apis.meta.v1";
const scalarTypes = { string: "string", bytes: "bytes", bool: "bool", int32: "int", int64: "int" };

/** Map from each message with custom JSON marshalling to its type name in the table. */
const specialTypes = {
  [`${meta}.Time`]: "time",
  [`${meta}.MicroTime`]: "microTime",
  [`${meta}.FieldsV1`]: "json",
  ".k8s.io.apimachinery.pkg.runtime.RawExtension": "json",
  ".k8s.io.apimachinery.pkg.api.resource.Quantity": "quantity",
  ".k8s.io.apimachinery.pkg.util.intstr.IntOrString": "intOrString",
};

/** Fields that Kubernetes has removed, but that every object written by an older release has. */
const retiredFields = { [`${meta}.ObjectMeta`]: ["15 clusterName string omitZero"] };

const root = new protobuf.Root();
/** Map from a protobuf package to its Go source. */
const goSources = new Map();
/** Map from the text of a table row to its index. Messages with the same fields share a row. */
const rows = new Map();

function loadModule(module) {
  const { Dir } = JSON.parse(execFileSync("go", ["mod", "download", "-json", module], { cwd: tmpdir() }));
  const protoFiles = readdirSync(Dir, { recursive: true }).filter((path) => basename(path) === "generated.proto");

  for (const path of protoFiles.sort()) {
    const folder = join(Dir, dirname(path));
    const parsed = protobuf.parse(readFileSync(join(Dir, path), "utf8"), root, { keepCase: true });
    const goFiles = readdirSync(folder).filter((name) => /(?<!_test)\.go$/.test(name));
    goSources.set(`.${parsed.package}`, goFiles.map((name) => readFileSync(join(folder, name), "utf8")).join("\n"));
  }
}

/** Returns the body of a message's Go struct without comments, or undefined if its Go type is a list. */
function structOf(message) {
  const pattern = new RegExp(`^type ${message.name} struct ?\\{(\\}|.*?^\\})`, "ms");
  return pattern.exec(goSources.get(message.parent.fullName))?.[1].replace(/^\s*\/\/.*/gm, "");
}

function typeOf(field) {
  const message = field.resolve().resolvedType;
  if (message === field.parent) return "self";
  if (message !== null) return specialTypes[message.fullName] ?? (structOf(message) ? rowOf(message) : "strings");

  if (!(field.type in scalarTypes)) throw new Error(`${field.fullName} has the unsupported type ${field.type}`);
  return scalarTypes[field.type];
}

/**
 * Returns the name of a field in Go. It is extracted from an error message in the message's generated `Unmarshal`
 * function.
 */
function goNameOf({ id, parent: message }) {
  const source = goSources.get(message.parent.fullName);
  const decoder = source.slice(source.indexOf(`func (m *${message.name}) Unmarshal(`));
  return new RegExp(`^\\t\\tcase ${id}:.*?for field (\\w+)`, "ms").exec(decoder)[1];
}

function describeField(field) {
  const goName = goNameOf(field);
  const lines = structOf(field.parent).split("\n");
  const line = lines.find((one) => new RegExp(`^\\s*\\*?(\\w+\\.)?${goName}\\s`).test(one));
  if (line === undefined) throw new Error(`${field.fullName} is not in its Go struct`);

  const [, goType] = line.split("`")[0].trim().split(/\s+/);
  const [jsonName, ...jsonOptions] = (/json:"([^"]*)"/.exec(line)?.[1] ?? "").split(",");
  const described = `${field.id} ${jsonName || goName} ${typeOf(field)}`;

  if (field.map) return `${described} map`;
  if (field.repeated) return `${described} list`;
  if (goType === undefined && jsonName === "") return `${described} inline`;

  // Go's JSON encoder always writes a non-nil pointer, and `omitempty` has no effect on a struct.
  const isOmitted = jsonOptions.includes("omitzero") || (jsonOptions.includes("omitempty") && !field.resolvedType);
  return isOmitted && !goType?.startsWith("*") ? `${described} omitZero` : described;
}

function rowOf(message) {
  const row = [...message.fieldsArray.map(describeField), ...(retiredFields[message.fullName] ?? [])].join(",");
  if (!rows.has(row)) rows.set(row, rows.size);
  return rows.get(row);
}

/** Returns a line with the API version of a package, and the row of each of its kinds. */
function describePackage(name) {
  const group = /^const GroupName = "(.*)"/m.exec(goSources.get(name))[1];
  const apiVersion = [group, name.split(".").at(-1)].filter(Boolean).join("/");

  const isKind = (message) => /\.TypeMeta\b.*\.ObjectMeta\b/s.test(structOf(message) ?? "");
  const kinds = root.lookup(name).nestedArray?.filter(isKind) ?? [];
  return kinds.length === 0 ? "" : `${[apiVersion, ...kinds.map((kind) => `${kind.name} ${rowOf(kind)}`)].join(",")}\n`;
}

const version = process.argv[2] ?? "";
if (!/^v\d+\.\d+\.\d+$/.test(version)) throw new Error("usage: generate-kubernetes.mjs VERSION, such as v0.37.2");
loadModule(`k8s.io/apimachinery@${version}`);
loadModule(`k8s.io/api@${version}`);

const kinds = [...goSources.keys()].filter((name) => name.startsWith(".k8s.io.api.")).map(describePackage);
writeFileSync(
  new URL("../src/kubernetes/generated/table.ts", import.meta.url),
  `// Generated by scripts/generate-kubernetes.mjs. Do not edit.
// Field numbers, names and types of k8s.io/api and k8s.io/apimachinery ${version}, by The Kubernetes Authors, Apache License 2.0.

export const objectMetaRow: number = ${rowOf(root.lookup(`${meta}.ObjectMeta`))};

export const kinds: string = \`${kinds.join("").trim()}\`;

export const messages: string = \`${[...rows.keys()].join("\n")}\`;
`,
);
