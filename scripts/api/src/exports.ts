/**
 * Lists what programs can rely on in the built declarations: entry points, exported names, their members, the variants
 * of unions and the accepted numbers of arguments. Asking the type checker makes the list independent of how a type is
 * spelled, so moving a member to a base type is no removal. Exports and members tagged `@internal` are left out.
 */
import ts from 'typescript';
import type { EntryPoint } from './workspace.ts';

export function* listExports(entryPoints: readonly EntryPoint[]): Iterable<string> {
  const files = entryPoints.flatMap(({ declarations }) => declarations ?? []);
  const program = ts.createProgram(files, { module: ts.ModuleKind.NodeNext, lib: ['lib.es2023.d.ts'], strict: true });
  const checker = program.getTypeChecker();

  function* describe(name: string, type: ts.Type): Iterable<string> {
    yield* calls(name, type);
    for (const member of type.getProperties().filter(isOwnPublicMember)) {
      yield `${name}.${member.name}`;
      const memberType = checker.getTypeOfSymbol(member).getNonNullableType();
      // The members of a named type are listed under that name.
      const isInline = member.declarations?.some(hasInlineObjectType) === true;
      yield* (isInline ? describe : calls)(`${name}.${member.name}`, memberType);
    }
  }

  function* variants(name: string, type: ts.Type): Iterable<string> {
    for (const variant of alternatives(type)) {
      if (variant.isStringLiteral()) yield `${name}['${variant.value}']`;
      const tag = variant.getProperty('type') ?? variant.getProperty('kind');
      const tags =
        tag === undefined ? [] : alternatives(checker.getTypeOfSymbol(tag)).filter((each) => each.isStringLiteral());
      if (tags.length === 0) yield* describe(`${name}[*]`, variant);
      for (const { value } of tags) yield* describe(`${name}['${value}']`, variant);
    }
  }

  function* calls(name: string, type: ts.Type): Iterable<string> {
    const callable = type.getNonNullableType();
    for (const { declaration, parameters } of [...callable.getCallSignatures(), ...callable.getConstructSignatures()]) {
      if (declaration !== undefined && isPrivate(declaration)) continue;
      const required = parameters.findLastIndex(isRequired) + 1;
      for (let count = required; count <= parameters.length; count += 1) yield `${name}(${count})`;
    }
  }

  function isRequired({ valueDeclaration: node }: ts.Symbol): boolean {
    return node !== undefined && ts.isParameter(node) && !checker.isOptionalParameter(node) && !node.dotDotDotToken;
  }

  function isOwnPublicMember({ name, declarations = [] }: ts.Symbol): boolean {
    // Private fields, symbol keys and tuple elements have no stable name.
    if (/^(#|__@|\d|prototype$)/.test(name)) return false;
    if (declarations.length > 0 && declarations.every(isInternal)) return false;
    return !declarations.some((node) => isPrivate(node) || node.getSourceFile().fileName.includes('/node_modules/'));
  }

  for (const { specifier, declarations } of entryPoints) {
    yield specifier;
    if (declarations === undefined) continue;
    const source = program.getSourceFile(declarations);
    const module = source && checker.getSymbolAtLocation(source);
    if (module === undefined) throw new Error(`${declarations} is missing or is not a module; run "npm run build"`);
    for (const exported of checker.getExportsOfModule(module)) {
      const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
      if (symbol.getJsDocTags().some(({ name }) => name === 'internal')) continue;
      // The module's own type lacks values that are exported with `export type`.
      if (checker.getTypeOfSymbol(module).getProperty(exported.name) !== undefined) {
        const name = `${specifier} ${exported.name}`;
        yield name;
        yield* describe(name, checker.getTypeOfSymbol(symbol));
      }
      if (symbol.flags & ts.SymbolFlags.Type) {
        const name = `${specifier} type ${exported.name}`;
        const type = checker.getDeclaredTypeOfSymbol(symbol);
        yield name;
        yield* describe(name, type);
        if (type.isUnion()) yield* variants(name, type);
      }
    }
  }
}

function alternatives(type: ts.Type): readonly ts.Type[] {
  return type.isUnion() ? type.types : [type];
}

function hasInlineObjectType(node: ts.Declaration): boolean {
  const isProperty = ts.isPropertySignature(node) || ts.isPropertyDeclaration(node);
  if (!isProperty || node.type === undefined) return false;
  const parts = ts.isIntersectionTypeNode(node.type) ? node.type.types : [node.type];
  return parts.some((part) => ts.isTypeLiteralNode(part));
}

function isInternal(node: ts.Declaration): boolean {
  return ts.getJSDocTags(node).some(({ tagName }) => tagName.text === 'internal');
}

function isPrivate(node: ts.Declaration): boolean {
  return (ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Private) !== 0;
}
