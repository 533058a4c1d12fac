/**
 * A seeded model of the certificate folder: the real commands, in any order, with copies that are missed and backups
 * that are restored. `cert check` must say OK only if the members admit exactly the valid certificates, and following
 * its advice must lead to OK. `npm run suite -- properties folder-model` tries other seeds.
 */
// Not a unit test: it takes about fifteen seconds.
import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { caPaths } from "./cluster-cas.ts";
import { membersOf, recordPath, revokedSerials, trustedGenerations } from "./cluster-record.ts";
import { ModelOperator } from "./testing/model-operator.ts";
import type { Defect } from "./testing/model-site.ts";

type Action = (operator: ModelOperator, choice: number) => unknown;

const dayMs = 86_400_000;
const users = ["alice", "bob"];
const members = ["m1", "m2", "m3"];
const holders = ["users/alice", "users/bob", "users/alice", "admin", "m2"];
const files = ["client.crl", "peer.crl", "client-ca.crt", "peer-ca.crt"];

const pick = (list: readonly string[], choice: number) => list[choice % list.length]!;
const memberOf = ({ site }: ModelOperator, choice: number) => site.members.get(pick([...site.members.keys()], choice))!;

/** Takes a step of a rotation, and copies its files. */
async function rotate(operator: ModelOperator): Promise<void> {
  await operator.run("cert rotate DIR --clients-updated --again");
  operator.copyToAll();
}

const actions: Readonly<Record<string, Action>> = {
  "add a member": (operator, choice) => operator.add(pick(members, choice)),
  "remove a member": (operator, choice) => operator.site.members.delete(pick(members.slice(1), choice)),
  "revoke a member": (operator, choice) => operator.revoke(pick(members.slice(1), choice)),
  issue: (operator, choice) => operator.issue(pick(users, choice)),
  "renew all": (operator) => operator.run("cert renew DIR"),
  "renew one": (operator, choice) => operator.run(`cert renew DIR ./${pick(holders, choice)}`),
  "revoke a user": (operator, choice) => operator.revoke(`users/${pick(users, choice)}`),
  replace: (operator, choice) => operator.revoke(pick(holders, choice), "--replace"),
  "rotate without copying": (operator) => operator.run("cert rotate DIR --clients-updated --again"),
  "rotate some steps": async (operator, choice) => {
    for (let step = 0; step <= choice % 5; step++) await rotate(operator);
  },
  "copy to all": (operator) => operator.copyToAll(),
  "miss a member": (operator, choice) => {
    for (const name of members) if (name !== pick(members, choice)) operator.copy(name);
  },
  "miss a file": (operator, choice) => {
    for (const name of members) operator.copy(name, (file) => file === pick(files, choice));
  },
  "make a file unreadable": (operator, choice) => {
    operator.copyToAll();
    memberOf(operator, choice).unreadable = pick(files, choice);
  },
  "back up": (operator) => operator.backUp(),
  "restore the folder": (operator, choice) => operator.restore(choice, "all"),
  "restore the folder and copy it": (operator, choice) => {
    operator.copyToAll();
    operator.restore(choice, "all");
    operator.copyToAll();
  },
  "restore ca/": (operator, choice) => operator.restore(choice, "ca"),
  "stop a member": (operator, choice) => Object.assign(memberOf(operator, choice), { isUp: false }),
  "restart a member": (operator, choice) => memberOf(operator, choice).restart(),
  wait: (operator, choice) => Object.assign(operator.site, { nowMs: operator.site.nowMs + choice * 20 * dayMs }),
  "follow the advice": (operator) => operator.repair(),
};

const step = fc.tuple(fc.constantFrom(...Object.keys(actions)), fc.nat(19));
const histories = fc.array(step, { maxLength: 16, size: "max" });

/**
 * Plays a history, with a check after every step. Resolves with the number of checks that said OK after a revocation.
 */
async function play(history: readonly (readonly [string, number])[], defect: Defect = {}): Promise<number> {
  const operator = new ModelOperator(defect);
  await operator.add("m1", "m2");
  await operator.issue("alice");
  operator.backUp();

  for (const [name, choice] of history) {
    await actions[name]!(operator, choice);
    await operator.check();
  }
  await operator.repair();
  return operator.okCount;
}

test("cert check says OK only if the members admit exactly the valid certificates, and its advice leads to OK", async (t) => {
  const numRuns = 150;
  let okCount = 0;
  const property = fc.asyncProperty(histories, async (history) => {
    okCount += await play(history);
  });
  await fc.assert(property, { numRuns });

  t.diagnostic(`${okCount} checks said OK after a revocation`);
  assert.ok(okCount > numRuns / 2, `only ${okCount} checks said OK after a revocation`);
});

const defects: Readonly<Record<string, Defect>> = {
  "the check ignores revocations": {
    report: (tls, { site, kind }) => ({
      ...tls,
      revoked: revokedSerials(site.record, kind).toList(),
      missingFromCrl: 0,
    }),
  },
  "the check ignores the trusted CAs": {
    report: (tls, { site, kind }) => {
      const paths = trustedGenerations(site.record).map((generation) => caPaths({ kind, generation }).cert);
      return { ...tls, cas: paths.flatMap((path) => site.pki.describe(site.files.get(path) ?? "")) };
    },
  },
  "the check ignores an unreadable file": { report: (tls) => ({ ...tls, errors: {} }) },
  "the check ignores a member that the folder lacks": {
    memberList: (names, site) => names.filter((name) => membersOf(site.record).some((one) => one.name === name)),
  },
  "the check trusts a member that is down": { respondsWhileDown: true },
  "a member forgets its revocations": { beforeReload: (member) => member.forget() },
  "a revocation covers only the certificates in the record": {
    beforeCommand: (site) => Object.assign(site.pki, { holderIdOf: () => site.pki.randomHex(6) }),
  },
  "the record drops its revocations": {
    beforeCommand: (site) => {
      if (site.files.size === 0) return;
      const { record } = site;
      const issued = record.issued.filter(({ revokedMs }) => revokedMs === undefined);
      site.files.set(recordPath, JSON.stringify({ ...record, issued, revoked: { client: [], peer: [] } }));
      for (const path of site.files.keys()) if (path.endsWith(".crl")) site.files.set(path, "[]\n");
    },
  },
};

for (const [name, defect] of Object.entries(defects)) {
  test(`the model finds the defect: ${name}`, async (t) => {
    // Only a wrong OK counts, and not that the advice fails.
    const property = fc.asyncProperty(histories, (history) =>
      play(history, defect).then(
        () => true,
        (error: Error) => !error.message.startsWith("OK, but"),
      ),
    );
    const { failed, numRuns } = await fc.check(property, { numRuns: 2_000, seed: 1, endOnFailure: true });

    t.diagnostic(`found in history ${numRuns}`);
    assert.ok(failed);
  });
}
