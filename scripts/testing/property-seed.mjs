// Loaded before every test file: fixes the seed of the property tests, so that `npm test` and CI generate the same
// inputs in every run. `npm run suite -- properties` tries other seeds.
import fc from "fast-check";

const seed = Number(process.env.ETCD_TS_SEED ?? 1);

fc.configureGlobal({
  seed,
  reporter: (run) => {
    if (!run.failed) return;
    const command = `npm run suite -- properties --seed ${seed} NAME`;
    const again = `To reproduce: ${command}, where NAME is part of the test file's path`;
    throw new Error(`${fc.defaultReportMessage(run)}\n${again}`, { cause: run.errorInstance });
  },
});
