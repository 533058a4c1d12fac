/** Parses result columns. The driver's own parsers are global, so a program that embeds the server can replace them. */

const booleanOid = 16;
const byteaOid = 17;

/** Returns the parser for a type's text format. Booleans and bytes are converted, and all other values stay text. */
export function getTypeParser(oid: number): (text: string) => unknown {
  if (oid === booleanOid) return (text) => text === "t";
  return oid === byteaOid ? parseBytes : (text) => text;
}

/** Parses either format that the setting `bytea_output` can select. */
function parseBytes(text: string): Buffer {
  if (text.startsWith("\\x")) return Buffer.from(text.slice(2), "hex");

  const byteOf = (_escape: string, code: string) =>
    code === "\\" ? code : String.fromCharCode(Number.parseInt(code, 8));
  return Buffer.from(text.replace(/\\(\\|[0-7]{3})/g, byteOf), "latin1");
}
