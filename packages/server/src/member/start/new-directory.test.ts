// Tests which directories may be built into, and what a failed build leaves. all-or-nothing.test.ts tests crashes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { noBytes } from "@etcd-ts/raft";
import { FakeDisk, type FakeDiskOptions, SeededRandom } from "../../ports/testing/index.ts";
import { openFileCount } from "../testing/stored-files.ts";
import { buildDirectory, type NewDirectory, refuseIncomplete } from "./new-directory.ts";

const marker = "data/RESTORE_INCOMPLETE";

function diskWith(paths: readonly string[], options: Partial<FakeDiskOptions> = {}): FakeDisk {
  const disk = new FakeDisk({ random: new SeededRandom(1), ...options });
  for (const path of paths) disk.place(path, noBytes);
  return disk;
}

function build(disk: FakeDisk, target: Partial<NewDirectory> = {}, fill = async () => {}): Promise<void> {
  return buildDirectory(disk, { dataDir: "data", walDir: undefined, ...target }, fill);
}

test("a directory may hold a volume's own entries, a lock file and its WAL directory, however that is spelled", async () => {
  await build(diskWith(["data/lost+found/x", "data/.snapshot/x", "data/.zfs/x", "data/LOCK"]));
  await build(diskWith(["data/wal/lost+found/x"]), { walDir: "./data//wal/" });
  await build(diskWith(["data/other"]), { allowsOtherFiles: true });
});

test("any other content is refused with its path, and is not touched", async () => {
  for (const [path, target] of [
    ["data", { allowsOtherFiles: true }],
    ["data/other", {}],
    ["data/other", { walDir: "data/wal" }],
    ["data/wal", { walDir: "/data/wal" }],
    ["data/member/store", { allowsOtherFiles: true }],
  ] as const) {
    const disk = diskWith([path]);
    await assert.rejects(
      build(disk, target),
      new Error(`data-dir "data" not empty or could not be read: found ${path}`),
    );
    assert.deepEqual(
      [(await disk.stat(path))?.kind, await disk.stat(marker).catch(() => undefined)],
      ["file", undefined],
    );
  }
  await assert.rejects(build(diskWith(["wal/segment"]), { walDir: "wal" }), /wal-dir "wal" exists and is not empty/);
});

test("a directory that a member or another restore is using is refused", async () => {
  const locked = diskWith(["data/LOCK"]);
  await locked.lockDirectory("data");
  await assert.rejects(build(locked), /data-dir "data" is in use by another process/);
  assert.equal(await locked.stat(marker), undefined);

  const shared = diskWith([]);
  await build(shared, {}, () =>
    assert.rejects(build(shared), /another restore is writing .*RESTORE_INCOMPLETE is locked/),
  );
});

test("a failed build removes what it has created, and keeps what was there", async () => {
  const fail = () => Promise.reject(new Error("corrupt"));
  const empty = diskWith(["other"]);
  await assert.rejects(
    build(empty, { walDir: "wal" }, () => empty.mkdir("wal/x").then(fail)),
    /corrupt/,
  );
  assert.deepEqual([await empty.stat("data"), await empty.stat("wal")], [undefined, undefined]);

  const mounted = diskWith(["data/lost+found/x"]);
  await assert.rejects(build(mounted, {}, fail), /corrupt/);
  assert.deepEqual(await mounted.readdir("data"), ["lost+found"]);
});

test("a retry discards the files of an interrupted build, but only in the WAL directory that the marker names", async () => {
  const interrupted = (note: string) => {
    const disk = diskWith(["data/member/store", "logs/wal/segment"]);
    disk.place(marker, new TextEncoder().encode(note));
    return disk;
  };

  const foreign = interrupted("wal-dir /logs/wal\n");
  await assert.rejects(build(foreign, { walDir: "logs/wal" }), /wal-dir "logs\/wal" exists and is not empty/);
  await assert.rejects(
    refuseIncomplete(foreign, "data"),
    /has not finished .* run the same `etcdutl snapshot restore`/,
  );

  const own = interrupted("wal-dir logs/wal\n");
  await build(own, { walDir: "./logs/wal/" });
  assert.deepEqual(
    [await own.readdir("data/member"), await own.readdir("logs/wal"), await own.stat(marker)],
    [["snap"], [], undefined],
  );
});

test("a parent directory that may not be opened needs no fsync, but one whose fsync fails is an error", async () => {
  const failing = (code: "EACCES" | "EIO") =>
    diskWith([], { fault: ({ kind, path }) => (kind === "syncdir" && path === "/" ? code : undefined) });

  await build(failing("EACCES"), { dataDir: "/srv/data" });
  await assert.rejects(build(failing("EIO"), { dataDir: "/srv/data" }), { code: "EIO" });
});

test("the marker of an interrupted build stays if the retry fails too", async () => {
  const disk = diskWith([marker, "data/member/store"]);
  await assert.rejects(
    build(disk, {}, () => Promise.reject(new Error("corrupt"))),
    /corrupt/,
  );
  assert.equal((await disk.stat(marker))?.kind, "file");
});

/** Returns the operations on a disk, one after the other, without their byte ranges. */
const stepsOn = (disk: FakeDisk) =>
  disk
    .trace()
    .replace(/ \d+\+\d+$/gm, "")
    .trim()
    .split("\n");

test("the marker and the note in it are durable before any file is written, and it is removed last", async () => {
  const disk = diskWith([]);

  await build(disk, { walDir: "/logs/wal" }, () => disk.mkdir("filled"));

  const upward = ["syncdir data/member/snap", "syncdir data/member", "syncdir data", "syncdir ."];
  assert.deepEqual(stepsOn(disk), [
    ...["mkdir data", `create ${marker}`, `lock ${marker}`, "syncdir data", "syncdir ."],
    ...["create data/LOCK", "lock data/LOCK", `truncate ${marker}`, `write ${marker}`, `sync ${marker}`],
    ...["mkdir data/member/snap", "mkdir /logs", ...upward, "syncdir /logs", "syncdir /"],
    ...["mkdir filled", ...upward],
    ...[`remove ${marker}`, "syncdir data", "close data/LOCK", `close ${marker}`],
  ]);
});

test("a retry durably empties the directories before it writes to them", async () => {
  const disk = diskWith([marker, "data/member/store"]);

  await build(disk, {}, async () => {
    assert.deepEqual(
      stepsOn(disk)
        .filter((step) => step.includes("member"))
        .slice(0, 3),
      ["remove data/member/store", "syncdir data/member", "mkdir data/member/snap"],
    );
  });
});

test("a retry may use another WAL directory that is empty, and keeps its marker if a member has the lock", async () => {
  const disk = diskWith([marker, "wal/lost+found/x"]);
  const lock = await disk.lockDirectory("data");
  await assert.rejects(build(disk, { walDir: "wal" }), /is in use by another process/);
  assert.equal((await disk.stat(marker))?.kind, "file");

  await lock.release();
  await build(disk, { walDir: "wal" });
});

test("a build is refused, and unlocks the directory, if a member wrote to it before the build had the lock", async (t) => {
  const disk = diskWith([]);
  const lockDirectory = disk.lockDirectory.bind(disk);
  t.mock.method(disk, "lockDirectory", (path: string) => {
    disk.place("data/member/store", noBytes);
    return lockDirectory(path);
  });

  await assert.rejects(build(disk), /not empty or could not be read: found data\/member\/store/);

  assert.deepEqual([await disk.readdir("data"), openFileCount(disk)], [["LOCK", "member"], 0]);
});

test("a build is refused if another one finished and removed the marker before this one locked it", async () => {
  const disk: FakeDisk = diskWith([], {
    fault: ({ kind, path }) => void (kind === "lock" && path === marker && disk.remove(marker)),
  });

  await assert.rejects(build(disk), /another restore is writing/);
});

test("a failure to lock is reported as it is, and one of the clean-up does not hide the build's error", async () => {
  const unlockable = diskWith([], { fault: ({ path }) => (path === "data/LOCK" ? "EIO" : undefined) });
  await assert.rejects(build(unlockable), { code: "EIO" });

  const disk = diskWith([], { fault: ({ kind }) => (kind === "remove" ? "EIO" : undefined) });
  await assert.rejects(
    build(disk, {}, () => Promise.reject(new Error("corrupt"))),
    /corrupt/,
  );
  assert.deepEqual([(await disk.stat(marker))?.kind, openFileCount(disk)], ["file", 0]);
});

test("WAL directories whose names differ only in a slash are different", async () => {
  await assert.rejects(build(diskWith(["data/wal/lost+found/x"]), { walDir: "dataw/al" }), /found data\/wal/);
});
