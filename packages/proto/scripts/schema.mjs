// Parses the .proto files (see schema/README.md) with protobufjs and converts them to the generator's model: plain
// objects for packages, enums, messages, fields and services. Rejects the protobuf features that the generator does not
// implement.
import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import protobuf from "protobufjs";

/** Map from a protobuf package to the name of its TypeScript module, where the two names differ. */
const moduleNames = { "grpc.health.v1": "healthpb", etcdts: "inspectpb", "etcdts.raw": "raw" };
/** Files that share a package, in the order in which their messages are generated. */
const fileOrder = ["rpc.proto", "raft_internal.proto", "etcdserver.proto"];
const optionsFile = "etcdts_options.proto";
const scalarTypes = ["bool", "string", "bytes", "int32", "uint32", "int64", "uint64"];
const protobufjsFolder = dirname(fileURLToPath(import.meta.resolve("protobufjs")));

/**
 * Reads the .proto files below a folder. Returns their packages, sorted by module name, with all type references
 * resolved.
 */
export function readSchemas(folder) {
  const paths = readdirSync(folder, { recursive: true })
    .filter((path) => path.endsWith(".proto") && basename(path) !== optionsFile)
    .sort()
    .sort((a, b) => fileOrder.indexOf(basename(a)) - fileOrder.indexOf(basename(b)))
    .map((path) => join(folder, path));
  const root = load(paths, [join(folder, "api"), join(folder, "internal"), protobufjsFolder]);
  const packages = new Map();
  const declared = [...declarationsIn(root)];
  for (const path of paths) {
    for (const node of declared.filter(({ filename }) => filename === path)) {
      const protoName = node.parent.fullName.slice(1);
      if (!packages.has(protoName)) packages.set(protoName, emptyPackage(protoName));
      declare(packages.get(protoName), node, node.name);
    }
  }
  const sorted = [...packages.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  link(sorted);
  return sorted;
}

function load(paths, importFolders) {
  const root = new protobuf.Root();
  root.resolvePath = (_importer, name) => importFolders.map((folder) => join(folder, name)).find(existsSync) ?? name;
  return root.loadSync(paths, { keepCase: true }).resolveAll();
}

/** Yields the top-level enums, messages and services of every package, in declaration order. */
function* declarationsIn(namespace) {
  for (const node of namespace.nestedArray) {
    if (node.constructor === protobuf.Namespace) yield* declarationsIn(node);
    else yield node;
  }
}

function emptyPackage(protoName) {
  return { name: moduleNames[protoName] ?? protoName, protoName, imports: [], enums: [], messages: [], services: [] };
}

/**
 * Adds a declaration and its nested declarations to a package. `protoName` is the declaration's name within the
 * package.
 */
function declare(pkg, node, protoName) {
  if (node instanceof protobuf.Service) pkg.services.push(serviceOf(node));
  else if (node instanceof protobuf.Enum) pkg.enums.push(enumOf(pkg, node, protoName));
  else if (node instanceof protobuf.Type) {
    pkg.messages.push(messageOf(pkg, node, protoName));
    for (const field of node.fieldsArray.filter(({ map }) => map)) {
      const entry = mapEntryOf(field);
      declare(pkg, entry, `${protoName}.${entry.name}`);
    }
    for (const nested of node.nestedArray.filter((one) => !one.getOption("map_entry")))
      declare(pkg, nested, `${protoName}.${nested.name}`);
  } else fail(node, "extensions are not supported");
}

function enumOf(pkg, node, protoName) {
  const name = node.name === "Type" ? protoName.replaceAll(".", "") : node.name;
  return { pkg, node, protoName, name, values: Object.entries(node.values) };
}

function messageOf(pkg, node, protoName) {
  const fields = node.fieldsArray.map(fieldOf).sort((a, b) => a.number - b.number);
  return {
    pkg,
    node,
    fullName: optionOf(node, "view_of") ?? `${pkg.protoName}.${protoName}`,
    name: capitalize(protoName.replaceAll(".", "")),
    keep: optionOf(node, "keep_unknown_fields") === true,
    fields,
  };
}

/**
 * Returns the entry message of a map field, and creates it on first use. Protobuf encodes a map as a repeated message
 * with the fields `key` and `value`.
 */
function mapEntryOf(field) {
  const name = `${goNameOf(field.name)}Entry`;
  if (field.parent.get(name) === null) {
    const entry = new protobuf.Type(name, { map_entry: true });
    entry.add(new protobuf.Field("key", 1, field.keyType)).add(new protobuf.Field("value", 2, field.type));
    field.parent.add(entry);
    field.root.resolveAll();
  }
  return field.parent.get(name);
}

function fieldOf(node) {
  const targetNode = node.map ? mapEntryOf(node) : node.resolvedType;
  const type = targetNode === null ? node.type : targetNode instanceof protobuf.Enum ? "enum" : "message";
  if (targetNode === null && !scalarTypes.includes(type)) fail(node, `the type ${type} is not supported`);
  if (node.required || node.getOption("default") !== undefined) fail(node, "required and default are not supported");
  const repeated = node.repeated || node.map;
  const isProto2 = syntaxOf(node) === "proto2";
  return {
    number: node.id,
    protoName: node.name,
    localName: localNameOf(node.name),
    goName: goNameOf(node.name),
    type,
    targetNode,
    integer64: integer64Of(node),
    // protobufjs represents a proto3 `optional` field as a oneof with one member.
    oneof: node.getOption("proto3_optional") ? undefined : node.partOf?.name,
    repeated,
    packed: repeated && node.packed && !["string", "bytes", "message"].includes(type),
    isAdded: optionOf(node, "optional_property") === true,
    presence: repeated ? "implicit" : presenceOf(node, type, isProto2),
    lossy: isProto2,
  };
}

function presenceOf(node, type, isProto2) {
  if (optionOf(node, "always_encode")) return "always";
  if (node.partOf !== null || optionOf(node, "optional_property")) return "optional";
  // Empty proto2 bytes are omitted, as in etcd. An absent message is undefined in either syntax.
  return isProto2 && type !== "bytes" && type !== "message" ? "optional" : "implicit";
}

function integer64Of(node) {
  const allowed = { int64: ["SATURATING", "BIGINT"], uint64: ["SATURATING", "STRICT", "BIGINT"] }[node.type];
  const chosen = optionOf(node, "integer");
  if (chosen !== undefined && !allowed?.includes(chosen))
    fail(node, `(etcdts.integer) = ${chosen} is not valid for the type ${node.type}`);
  return allowed === undefined ? undefined : (chosen ?? "SATURATING").toLowerCase();
}

/**
 * Returns "proto2" or "proto3". protobufjs records the syntax on top-level declarations only, and has no public
 * accessor.
 */
function syntaxOf(node) {
  return node._edition ?? syntaxOf(node.parent);
}

function serviceOf(node) {
  const protoName = node.fullName.slice(1);
  const methods = node.methodsArray.map((method) => ({
    name: method.name,
    path: `/${protoName}/${method.name}`,
    request: method.requestType,
    response: method.responseType,
    kind: kindOf(method),
    gatewayPaths: optionValuesOf(method, "gateway_path"),
  }));
  return { name: node.name, protoName, methods };
}

function kindOf({ requestStream, responseStream }) {
  if (requestStream) return responseStream ? "bidi" : "clientStream";
  return responseStream ? "serverStream" : "unary";
}

function optionOf(node, name) {
  return optionValuesOf(node, name).at(-1);
}

/**
 * Returns the values of a custom option. Rejects undeclared custom options on the node, which protobufjs would accept.
 */
function optionValuesOf(node, name) {
  const options = (node.parsedOptions ?? []).flatMap(Object.entries).filter(([key]) => key.startsWith("("));
  for (const [key] of options)
    if (node.root.lookup(key.slice(1, -1)) === null) fail(node, `the option ${key} is not declared in ${optionsFile}`);
  return options.filter(([key]) => key === `(etcdts.${name})`).map(([, value]) => value);
}

/** Points each enum or message field at its type, and derives the imports of each package. */
function link(packages) {
  const types = new Map(packages.flatMap((pkg) => [...pkg.enums, ...pkg.messages]).map((type) => [type.node, type]));
  for (const pkg of packages) {
    for (const field of pkg.messages.flatMap(({ fields }) => fields).filter(({ targetNode }) => targetNode !== null)) {
      field.target = types.get(field.targetNode) ?? fail(field.targetNode, "types of other projects are not supported");
      // If a singular message field occurs twice, the values are merged, so its type's reader must accept the earlier
      // value as `base`.
      if (field.type === "message" && !field.repeated) field.target.merged = true;
      const home = field.target.pkg;
      if (home !== pkg && !pkg.imports.includes(home.name)) pkg.imports.push(home.name);
    }
  }
}

/** Returns a field's property name: `range_end` → `rangeEnd`, `ID` → `id`, `peerURLs` → `peerUrls`. */
function localNameOf(protoName) {
  const words = protoName.replaceAll("URLs", "Urls").replaceAll("TTL", "Ttl").replaceAll("ID", "Id");
  const joined = words.replace(/_+(.)/g, (_, letter) => letter.toUpperCase());
  return joined[0].toLowerCase() + joined.slice(1);
}

function goNameOf(protoName) {
  return capitalize(protoName.replace(/_([a-z0-9])/g, (_, letter) => letter.toUpperCase()));
}

function capitalize(name) {
  return name[0].toUpperCase() + name.slice(1);
}

function fail(node, reason) {
  throw new Error(`${node.filename}: ${node.fullName.slice(1)}: ${reason}`);
}
