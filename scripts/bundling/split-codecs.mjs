// A Rolldown plugin that presents each declaration of the generated protobuf code as a module of its own. Rolldown puts
// a module into one file as a whole. Without this plugin, `etcdctl get` would parse the codecs of all messages, because
// some other command needs each of them. See docs/adr/0010-one-package.md.
import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { parseAst } from "rolldown/parseAst";

const generated = /[/\\]proto[/\\]dist[/\\]generated[/\\](?!index\.js$)[^/\\]+\.js$/;

/** Returns the plugin. The module of a declaration has the ID `FILE?NAME`, and `FILE` only exports those modules. */
export function splitCodecs() {
  const modules = new Map();

  return {
    name: "split-codecs",
    resolveId: (id) => (modules.has(id) ? { id, moduleSideEffects: false } : undefined),
    load(id) {
      if (generated.test(id)) {
        const file = readModule(id);
        const parts = basename(id) === "services.js" ? partsOfServices(file) : partsOfCodecs(file);
        for (const [partId, code] of parts) modules.set(partId, code);
      }
      return modules.get(id);
    },
  };
}

/** Reads a module that has only imports and exported declarations of one name each. Throws for any other module. */
function readModule(path) {
  const code = readFileSync(path, "utf8");
  const textOf = ({ start, end }) => code.slice(start, end);
  const isImport = ({ type }) => type === "ImportDeclaration";
  const { body } = parseAst(code);

  const declarations = new Map();
  for (const node of body.filter((one) => !isImport(one))) {
    const [declared, ...more] = node.declaration?.declarations ?? [node.declaration];
    if (declared?.id === undefined || more.length > 0) throw new Error(`${path}: cannot split \`${textOf(node)}\``);
    declarations.set(declared.id.name, { text: textOf(node), value: declared.init });
  }

  return { path, imports: body.filter(isImport).map(textOf).join("\n"), declarations, textOf };
}

/** Yields the ID and the code of a module for each declaration, and of the file itself. */
function* partsOfCodecs({ path, imports, declarations }) {
  const from = (name) => `{ ${name} } from ${JSON.stringify(`${path}?${name}`)};\n`;

  for (const [name, { text }] of declarations) {
    // A word that only looks like a reference adds an unused import, which the bundler drops.
    const used = [...new Set(text.match(/\w+/g))].filter((word) => word !== name && declarations.has(word));
    yield [`${path}?${name}`, `${imports}\n${used.map((word) => `import ${from(word)}`).join("")}${text}`];
  }

  yield [path, [...declarations.keys()].map((name) => `export ${from(name)}`).join("")];
}

/**
 * Yields the modules of `services`. Each object in it becomes a module namespace, through which the bundler resolves
 * `services.KV.Range` to that one method, and `services.KV.Range.path` to a string.
 */
function* partsOfServices({ path, imports, declarations, textOf }) {
  function* partsOf(id, members) {
    const exports = [];
    for (const [name, value] of members) {
      const partId = `${id}${id === path ? "?" : "."}${name}`;
      const properties = value.properties?.map((property) => [property.key.name, property.value]);
      exports.push(`export ${properties ? `* as ${name}` : `{ ${name} }`} from ${JSON.stringify(partId)};\n`);

      if (properties) yield* partsOf(partId, properties);
      else yield [partId, `${imports}\nexport const ${name} = ${textOf(value)};`];
    }
    yield [id, exports.join("")];
  }

  yield* partsOf(path, [["services", declarations.get("services").value]]);
}
