/** The context of an `etcdutl` command: flags, arguments, files and output. */
import type { FlagValues, Invocation, Program } from "../cli/index.ts";
import { type Archives, type DataFiles, type Provisioning, type Shell, usageError } from "../ports/index.ts";
import { type Format, formatNamed, showView, type View } from "../print/index.ts";
import { goQuote, isUtf8 } from "../text/index.ts";

/** The context of one `etcdutl` invocation. */
export class UtlSession {
  readonly shell: Shell;
  readonly files: DataFiles;
  readonly archives: Archives;
  readonly provisioning: Provisioning;
  readonly flags: FlagValues;
  readonly args: readonly string[];
  readonly program: Program<UtlSession>;

  constructor(
    { path, flags, args }: Invocation<UtlSession>,
    world: {
      readonly shell: Shell;
      readonly files: DataFiles;
      readonly archives: Archives;
      readonly provisioning: Provisioning;
      readonly program: Program<UtlSession>;
    },
  ) {
    // Only a snapshot file is opened by the bytes of its name. Elsewhere, Node would use a different name in silence.
    const names = args.slice(/^\w+ <filename/.test(path.at(-1)!.use) ? 1 : 0);
    const values = flags.flags.filter(({ kind }) => kind === "string").map(({ name }) => flags.text(name));
    const invalid = [...names, ...values].find((text) => !isUtf8(text));
    if (invalid !== undefined)
      throw usageError(`${goQuote(invalid)} is not UTF-8: use another name, or a path through a symbolic link`);

    this.flags = flags;
    this.args = args;
    this.shell = world.shell;
    this.files = world.files;
    this.archives = world.archives;
    this.provisioning = world.provisioning;
    this.program = world.program;
  }

  /** Returns the output format in `--write-out`. Throws an ExitError if the format is unknown. */
  checkFormat(): Format {
    return formatNamed(this.flags.text("write-out"));
  }

  /** Prints the result in the requested format. */
  show(view: View): void {
    const pieces = showView(view, { isHex: false, valuesOnly: false, format: this.checkFormat() });
    for (const piece of pieces) this.shell.out(piece);
  }
}
