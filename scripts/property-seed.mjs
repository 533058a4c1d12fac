// Loaded before every test file: the one place that says from which seed tests draw their input. The same seed draws the same, so `npm test`
// and continuous integration see the same each time; `npm run suite -- properties` goes on with other seeds.
import fc from "fast-check";

const seed = Number(process.env.ETCD_TS_SEED ?? 1);

fc.configureGlobal({
  seed,
  reporter: (run) => {
    if (!run.failed) return;
    const again = `The same input again: npm run suite -- properties --seed ${seed} NAME, a part of the test file's path`;
    throw new Error(`${fc.defaultReportMessage(run)}\n${again}`, { cause: run.errorInstance });
  },
});
