/** The context of an `etcdutl` command: flags, arguments, files and output. */
import type { FlagValues, Invocation, Program } from "../cli/index.ts";
import type { Archives, DataFiles, Provisioning, Shell } from "../ports/index.ts";
import { type Format, formatNamed, showView, type View } from "../print/index.ts";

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
    { flags, args }: Invocation<UtlSession>,
    world: {
      readonly shell: Shell;
      readonly files: DataFiles;
      readonly archives: Archives;
      readonly provisioning: Provisioning;
      readonly program: Program<UtlSession>;
    },
  ) {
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
