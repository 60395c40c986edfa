/**
 * Removes from a test file whatever depends on internals. For example, an internal import takes with it the function
 * that uses it, and the tests that call this function. A hook takes its whole suite. Types count for nothing.
 */
import ts from 'typescript';

export interface Internals {
  isImport(specifier: string, name: string): boolean;
  /** For `new URL(relative, import.meta.url)`. */
  isFile(relative: string): boolean;
  /** For a string literal with which a test must not run. */
  isLeftOut(literal: string): boolean;
}

export interface Pruned {
  /** Has spaces in place of the removed code, so that line numbers stay. */
  readonly text: string;
  readonly removedExports: readonly string[];
  readonly hasTests: boolean;
}

/** Code of a file or a suite that is kept or removed as a whole. */
interface Unit {
  readonly code: ts.Node;
  /** The node to remove if the code depends on internals. */
  readonly extent: ts.Node;
}

export function prune(text: string, internals: Internals): Pruned {
  const source = ts.createSourceFile('test.ts', text, ts.ScriptTarget.Latest, true);
  const checker = checkerOf(source);
  const imports = source.statements.filter(ts.isImportDeclaration);
  const removed = new Set(imports.flatMap((each) => internalPartsOf(each, internals)));
  const isRemoved = (node: ts.Node): boolean => ts.findAncestor(node, (each) => removed.has(each)) !== undefined;

  function isInternal(node: ts.Node): boolean {
    if (ts.isStringLiteral(node)) return internals.isLeftOut(node.text);
    const file = fileOf(node);
    if (file !== undefined) return internals.isFile(file);
    if (!ts.isIdentifier(node) || ts.findAncestor(node, ts.isPartOfTypeNode) !== undefined) return false;
    const symbol = ts.isShorthandPropertyAssignment(node.parent)
      ? checker.getShorthandAssignmentValueSymbol(node.parent)
      : checker.getSymbolAtLocation(node);
    return symbol?.declarations?.some(isRemoved) ?? false;
  }

  const units = unitsOf(source.statements, source);
  let countBefore;
  do {
    countBefore = removed.size;
    for (const { code, extent } of units) if (contains(code, isInternal)) removed.add(extent);
  } while (removed.size > countBefore);

  const module = checker.getSymbolAtLocation(source);
  const exported = module === undefined ? [] : checker.getExportsOfModule(module);
  return {
    // An unused name may stay in its import: Vitest looks up an imported name only where it is used.
    text: [...removed].filter((node) => !ts.isImportSpecifier(node)).reduce(blank, text),
    removedExports: exported.filter(({ declarations }) => declarations?.some(isRemoved)).map(({ name }) => name),
    hasTests: contains(source, (node) => isTest(node) && !isRemoved(node)),
  };
}

/** Resolves names within the one file. */
function checkerOf(source: ts.SourceFile): ts.TypeChecker {
  const options = { noLib: true, noResolve: true, types: [] };
  const host = { ...ts.createCompilerHost(options), getSourceFile: () => source, fileExists: () => false };
  return ts.createProgram([source.fileName], options, host).getTypeChecker();
}

/** The internal names, or the whole declaration if it has no others. */
function internalPartsOf(declaration: ts.ImportDeclaration, internals: Internals): ts.Node[] {
  const specifier = (declaration.moduleSpecifier as ts.StringLiteral).text;
  const bindings = declaration.importClause?.namedBindings;
  if (bindings === undefined || !ts.isNamedImports(bindings))
    return internals.isImport(specifier, '*') ? [declaration] : [];
  const names = bindings.elements.filter((each) =>
    internals.isImport(specifier, (each.propertyName ?? each.name).text),
  );
  return names.length === bindings.elements.length ? [declaration] : names;
}

function unitsOf(statements: readonly ts.Statement[], suite: ts.Node): Unit[] {
  return statements.flatMap((statement) => {
    if (ts.isImportDeclaration(statement)) return [];
    if (ts.isExpressionStatement(statement) && isCallOf(statement.expression, /^describe\b/))
      return unitsOfSuite(statement.expression, statement);
    const standsAlone = isDeclaration(statement) || contains(statement, isTest);
    return [{ code: statement, extent: standsAlone ? statement : suite }];
  });
}

function unitsOfSuite(call: ts.CallExpression, suite: ts.Statement): Unit[] {
  return [call.expression, ...call.arguments].flatMap((code) =>
    ts.isArrowFunction(code) && ts.isBlock(code.body) ? unitsOf(code.body.statements, suite) : { code, extent: suite },
  );
}

function isDeclaration(node: ts.Node): boolean {
  return ts.isVariableStatement(node) || ts.isFunctionDeclaration(node) || ts.isClassDeclaration(node);
}

function isTest(node: ts.Node): boolean {
  return isCallOf(node, /^(?:it|test)\b/);
}

function isCallOf(node: ts.Node, callee: RegExp): node is ts.CallExpression {
  return ts.isCallExpression(node) && callee.test(node.expression.getText());
}

/** The path in `new URL(path, import.meta.url)`, up to its first placeholder. */
function fileOf(node: ts.Node): string | undefined {
  const [file, base] = ts.isNewExpression(node) ? (node.arguments ?? []) : [];
  if (file === undefined || base?.getText() !== 'import.meta.url') return undefined;
  if (ts.isTemplateExpression(file)) return file.head.text;
  return ts.isStringLiteralLike(file) ? file.text : undefined;
}

function contains(node: ts.Node, matches: (node: ts.Node) => boolean): boolean {
  return matches(node) || (node.forEachChild((child) => contains(child, matches)) ?? false);
}

function blank(text: string, { pos, end }: ts.Node): string {
  return text.slice(0, pos) + text.slice(pos, end).replaceAll(/\S/g, ' ') + text.slice(end);
}
