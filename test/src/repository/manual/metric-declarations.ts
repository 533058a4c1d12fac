/**
 * Finds the metrics that a source file declares through the `Metrics` port. It reads the sources instead of scraping a
 * server, because no single server has every feature, and many series appear only after their first event.
 */
import ts from "typescript";

/** A family of time series, as its declaration describes it. */
export interface MetricDeclaration {
  readonly name: string;
  readonly type: string;
  readonly help: string;
  readonly labels: readonly string[];
}

/**
 * Map from a parameter or loop variable to the expression that it stands for, on one code path to a metric declaration.
 */
type Bindings = ReadonlyMap<ts.Node, ts.Expression>;

/** Thrown when a value depends on a parameter or loop variable that has no binding yet. */
class Unbound extends Error {
  readonly variable: ts.ParameterDeclaration | ts.VariableDeclaration;

  constructor(variable: ts.ParameterDeclaration | ts.VariableDeclaration) {
    super(variable.getText());
    this.variable = variable;
  }
}

const declaringCall = /\.(counter|gauge|histogram)(?:Of)?$/;

/**
 * Returns the metrics that the file declares. Names and help texts may pass through constants, templates, loops over
 * array literals and functions of the same file. Throws, with the file and line, for anything else, so that no metric
 * is left out silently.
 */
export function findMetricDeclarations(path: string, text: string): MetricDeclaration[] {
  if (!/\.(counter|gauge|histogram)(Of)?\(/.test(text)) return [];
  const file = new MetricsFile(path, text);
  return file.calls.flatMap((call) => {
    const type = declaringCall.exec(call.expression.getText())?.[1];
    return type === undefined ? [] : file.expand(call.arguments[0]!, { type, bound: new Map() });
  });
}

/** Evaluates the constant expressions of one source file. */
class MetricsFile {
  readonly calls: ts.CallExpression[] = [];
  readonly #checker: ts.TypeChecker;

  constructor(path: string, text: string) {
    const source = ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true);
    const options = { noLib: true, noResolve: true, types: [] };
    const host = { ...ts.createCompilerHost(options), getSourceFile: () => source };
    this.#checker = ts.createProgram([path], options, host).getTypeChecker();
    const visit = (node: ts.Node): void => {
      if (ts.isCallExpression(node)) this.calls.push(node);
      node.forEachChild(visit);
    };
    visit(source);
  }

  /**
   * Returns one metric declaration for each value that `options`, the argument of a call such as `counter()`, can have.
   */
  expand(options: ts.Expression, { type, bound }: { type: string; bound: Bindings }): MetricDeclaration[] {
    try {
      const fields = this.#fields(options, bound);
      const [name = "", help = ""] = ["name", "help"].map((key) => this.#text(fields.get(key) ?? fail(options), bound));
      const labels = fields.get("labels");
      return [{ name, type, help, labels: labels === undefined ? [] : this.#labelNames(labels, bound) }];
    } catch (error) {
      if (!(error instanceof Unbound)) throw error;
      const choices = this.#choices(error.variable, bound);
      if (choices.length === 0) fail(error.variable);
      return choices.flatMap((more) => this.expand(options, { type, bound: new Map([...bound, ...more]) }));
    }
  }

  /** Returns the label names, or `…` if a function computes them. */
  #labelNames(labels: ts.Expression, bound: Bindings): string[] {
    const node = this.#resolve(labels, bound);
    if (ts.isConditionalExpression(node))
      return [node.whenTrue, node.whenFalse].flatMap((branch) => this.#labelNames(branch, bound));
    return ts.isObjectLiteralExpression(node) ? [...this.#fields(node, bound).keys()] : ["…"];
  }

  /** Returns the bindings of a loop variable for each element, or of a function's parameters for each call. */
  #choices(variable: Unbound["variable"], bound: Bindings): [ts.Node, ts.Expression][][] {
    const owner = ts.isParameter(variable) ? variable.parent : variable.parent.parent;
    if (ts.isForOfStatement(owner))
      return this.#elements(owner.expression, bound).map((element) => [[variable, element]]);
    if (!ts.isFunctionLike(owner)) return [];
    return this.calls
      .filter((call) => this.#checker.getResolvedSignature(call)?.declaration === owner)
      .map((call) => owner.parameters.map((one, at) => [one, call.arguments[at] ?? one.initializer ?? call]));
  }

  /**
   * Follows identifiers, property accesses, casts and parentheses, and returns the first expression that is none of
   * these.
   */
  #resolve(node: ts.Expression, bound: Bindings): ts.Expression {
    if (ts.isAsExpression(node) || ts.isNonNullExpression(node) || ts.isParenthesizedExpression(node))
      return this.#resolve(node.expression, bound);
    if (ts.isPropertyAccessExpression(node) || ts.isElementAccessExpression(node)) {
      const key = ts.isPropertyAccessExpression(node) ? node.name.text : this.#text(node.argumentExpression, bound);
      return this.#resolve(this.#fields(node.expression, bound).get(key) ?? fail(node), bound);
    }
    if (!ts.isIdentifier(node)) return node;
    const symbol = ts.isShorthandPropertyAssignment(node.parent)
      ? this.#checker.getShorthandAssignmentValueSymbol(node.parent)
      : this.#checker.getSymbolAtLocation(node);
    return this.#resolve(this.#valueOf(symbol?.valueDeclaration ?? fail(node), bound), bound);
  }

  #valueOf(declaration: ts.Node, bound: Bindings): ts.Expression {
    if (ts.isBindingElement(declaration)) {
      const pattern = declaration.parent;
      const whole = this.#valueOf(pattern.parent, bound);
      const part = ts.isArrayBindingPattern(pattern)
        ? this.#elements(whole, bound)[pattern.elements.indexOf(declaration)]
        : this.#fields(whole, bound).get((declaration.propertyName ?? declaration.name).getText());
      return part ?? fail(declaration);
    }
    if (!ts.isParameter(declaration) && !ts.isVariableDeclaration(declaration)) fail(declaration);
    const value = bound.get(declaration) ?? (ts.isParameter(declaration) ? undefined : declaration.initializer);
    if (value === undefined) throw new Unbound(declaration);
    return value;
  }

  #elements(node: ts.Expression, bound: Bindings): readonly ts.Expression[] {
    const list = this.#resolve(node, bound);
    return ts.isArrayLiteralExpression(list) ? list.elements : fail(list);
  }

  #fields(node: ts.Expression, bound: Bindings): Map<string, ts.Expression> {
    const object = this.#resolve(node, bound);
    if (!ts.isObjectLiteralExpression(object)) fail(object);
    return new Map(
      object.properties.flatMap((field): [string, ts.Expression][] => {
        if (ts.isSpreadAssignment(field)) return [...this.#fields(field.expression, bound)];
        if (ts.isShorthandPropertyAssignment(field)) return [[field.name.text, field.name]];
        return ts.isPropertyAssignment(field) ? [[field.name.getText(), field.initializer]] : [];
      }),
    );
  }

  #text(expression: ts.Expression, bound: Bindings): string {
    const node = this.#resolve(expression, bound);
    const text = (part: ts.Expression) => this.#text(part, bound);
    if (ts.isStringLiteralLike(node)) return node.text;
    if (ts.isTemplateExpression(node))
      return node.head.text + node.templateSpans.map((span) => text(span.expression) + span.literal.text).join("");
    if (ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.PlusToken)
      return text(node.left) + text(node.right);
    if (ts.isConditionalExpression(node) && ts.isBinaryExpression(node.condition)) {
      const { left, right, operatorToken } = node.condition;
      if (operatorToken.kind === ts.SyntaxKind.EqualsEqualsEqualsToken)
        return text(text(left) === text(right) ? node.whenTrue : node.whenFalse);
    }
    const called = ts.isCallExpression(node) ? this.#checker.getResolvedSignature(node)?.declaration : undefined;
    if (!ts.isCallExpression(node) || called === undefined || !ts.isArrowFunction(called) || ts.isBlock(called.body))
      fail(node);
    const passed = node.arguments.map((argument, at) => [called.parameters[at]!, argument] as const);
    return this.#text(called.body, new Map([...bound, ...passed]));
  }
}

function fail(node: ts.Node): never {
  const source = node.getSourceFile();
  const line = source.getLineAndCharacterOfPosition(node.getStart()).line + 1;
  throw new Error(
    `${source.fileName}:${line}: cannot evaluate \`${node.getText()}\` for docs/metrics.md; ` +
      "write the metric's name and help as literals",
  );
}
