/**
 * Every test must run: none is disabled or marked as the only one. If a machine lacks a tool (Go etcd, for
 * example), the test uses a run-time `skip` with a reason, which fails the run in CI.
 */
import ts from "typescript";
import { type Finding, findingAt, isTest, type Rule, walkTree } from "./source.ts";

const runners = new Set(["test", "it", "describe", "suite"]);
const switches = new Set(["only", "skip", "todo"]);

/** Rejects `.only`, `.skip` and `.todo` on `test`, `it`, `describe` and `suite`. */
export const switchedOffRule: Rule = (source) => {
  if (!isTest(source.path)) return [];
  const findings: Finding[] = [];
  walkTree(source.tree, (node) => {
    if (!ts.isPropertyAccessExpression(node) || !ts.isIdentifier(node.expression)) return;
    if (!runners.has(node.expression.text) || !switches.has(node.name.text)) return;
    const message = `${node.getText(source.tree)} switches tests off`;
    findings.push(findingAt(source, node.getStart(source.tree), { rule: "switched off", message }));
  });
  return findings;
};
