/** The dialog that imports a file in any format that `etcdctl import` accepts. */
import { keyFileFormats } from "@etcd-ts/data";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { ByteString } from "../../lib/byte-string.ts";
import { bytesOfShown, shownText } from "../../lib/shown-text.ts";
import { KeyText, useApp } from "../../ui/index.ts";
import { type ImportChoices, planFile } from "./import-plan.ts";
import { PlanDialog } from "./plan-dialog.tsx";
import type { WriteReport } from "./write-plan.ts";

interface ImportDialogOptions {
  readonly prefix: ByteString;
  readonly onEnded: (report: WriteReport) => void;
  readonly onClose: () => void;
}

const defaults = { format: undefined, isNested: false, prunes: false };

/** Lets the user choose a file and confirm its changes. */
export function ImportDialog({ prefix, onEnded, onClose }: ImportDialogOptions) {
  const { connection } = useApp();
  const [file, setFile] = useState<File>();
  const [choices, setChoices] = useState<ImportChoices>({ ...defaults, filePrefix: prefix });

  return (
    <PlanDialog
      title="Import keys"
      action="Import"
      isDangerous={choices.prunes}
      makePlan={file && ((signal) => planFile(connection, { ...choices, file, prefix, signal }))}
      about={[file, prefix, choices]}
      onEnded={onEnded}
      onClose={onClose}
    >
      <label>
        File: an export, a JSON or YAML map, or the output of etcdctl get -w json or consul kv export
        <input type="file" onChange={(event) => setFile(event.currentTarget.files?.[0])} />
      </label>
      <ChoiceFields prefix={prefix} choices={choices} onChange={setChoices} />
    </PlanDialog>
  );
}

interface ChoiceFieldsOptions {
  readonly prefix: ByteString;
  readonly choices: ImportChoices;
  readonly onChange: (choices: ImportChoices) => void;
}

function ChoiceFields({ prefix, choices, onChange }: ChoiceFieldsOptions) {
  const [filePrefixText, setFilePrefixText] = useState(shownText(choices.filePrefix));
  const typeFilePrefix = (text: string) => {
    setFilePrefixText(text);
    onChange({ ...choices, filePrefix: bytesOfShown(text) });
  };
  const checkbox = (name: "isNested" | "prunes", label: ComponentChildren) => (
    <label class="check">
      <input
        type="checkbox"
        checked={choices[name]}
        onChange={(event) => onChange({ ...choices, [name]: event.currentTarget.checked })}
      />
      <span>{label}</span>
    </label>
  );
  const chooseFormat = (name: string) => onChange({ ...choices, format: keyFileFormats.find((one) => one === name) });
  const shownPrefix = <KeyText bytes={prefix} />;

  return (
    <>
      <label>
        Format (--format)
        <select value={choices.format ?? ""} onChange={(event) => chooseFormat(event.currentTarget.value)}>
          <option value="">detect</option>
          {keyFileFormats.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </label>
      {checkbox("isNested", "Read nested maps and lists as paths (--nested)")}
      <label>
        <span>
          Prefix in the file (--prefix), {prefix === "" ? "removed from each key" : <>replaced by {shownPrefix}</>}
        </span>
        <input
          placeholder="None: import every key"
          spellcheck={false}
          value={filePrefixText}
          onInput={(event) => typeFilePrefix(event.currentTarget.value)}
        />
      </label>
      {prefix !== "" && checkbox("prunes", <>Delete keys under {shownPrefix} that are not in the file</>)}
    </>
  );
}
