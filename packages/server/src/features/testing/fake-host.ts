/** A single complete member, with all features, on fakes. `HostFixture` controls its disk and its time. */
import { HostFixture, type StartMember } from "../../member/testing/index.ts";
import type { BackupOptions } from "../backup/index.ts";
import { type FullMember, startMember } from "../full-member.ts";

/** A fake host whose member has all optional features. */
export class FakeHost extends HostFixture<FullMember> {
  /** Returns the backup destination for the next start. */
  backup: (() => BackupOptions) | undefined;

  protected readonly startMember: StartMember<FullMember> = (ports, options, callbacks) =>
    startMember({ ...ports, backup: this.backup?.() }, options, callbacks);
}
