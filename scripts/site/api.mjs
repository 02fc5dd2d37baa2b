// The model of the API reference: one TypeDoc module for each entry point of package.json.
import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, posix, relative } from 'node:path';
import { Converter, LiteralType, ReflectionKind, UnionType } from 'typedoc';
import ts from 'typescript';

/** The module below each entry point with the types that its signatures mention, but that cannot be imported. */
export const NOT_EXPORTED = 'not exported';
const VALUE = ReflectionKind.Class | ReflectionKind.Function | ReflectionKind.Variable;

/**
 * Compiles the declarations that users get. In the source, private constructors and `@internal` members would pull most
 * of the implementation into the reference.
 * @returns their `tsconfig`, and `specifiers`, which maps the file of each entry point to its import specifier.
 */
export function emitDeclarations(root) {
  const folder = join(root, '.cache/site-types');
  rmSync(folder, { recursive: true, force: true });
  const tsc = join(import.meta.dirname, '../../node_modules/typescript/bin/tsc');
  const args = ['-p', 'tsconfig.build.json', '--noCheck', '--outDir', join(folder, 'dist')];
  execFileSync(process.execPath, [tsc, ...args], { cwd: root, stdio: 'inherit' });
  const { name, exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const specifiers = new Map(
    Object.entries(exports)
      .filter(([, { types }]) => types)
      .map(([path, { types }]) => [join(folder, types), posix.join(name, path)]),
  );
  const tsconfig = join(folder, 'tsconfig.json');
  writeFileSync(
    tsconfig,
    JSON.stringify({ extends: '../../tsconfig.build.json', include: [], files: [...specifiers.keys()] }),
  );
  return { tsconfig, specifiers };
}

/** Converts the declarations to TypeDoc's model, and logs a warning for each fault in their doc comments. */
export function convertApi(app, specifiers) {
  const entryPoints = app.getEntryPoints();
  for (const entry of entryPoints) entry.displayName = specifiers.get(join(entry.sourceFile.fileName));
  app.converter.addUnknownSymbolResolver((reference, owner, part) => {
    const names = part && reference.symbolReference?.path?.map(({ path }) => path);
    return names && moduleWith(owner.project, names)?.getChildByName(names);
  });
  const values = new Map();
  app.converter.on(Converter.EVENT_CREATE_DECLARATION, (context, reflection) => {
    if (reflection.kindOf(ReflectionKind.TypeAlias)) values.set(reflection, computedValues(context, reflection));
  });
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const [alias, union] of values) alias.type = union ?? alias.type;
    // The plugin for missing exports takes inherited accessors for top-level names.
    for (const accessor of project.getReflectionsByKind(ReflectionKind.Accessor)) {
      if (accessor.parent.name === NOT_EXPORTED) project.removeReflection(accessor);
    }
    qualifyInheritDoc(project);
  });
  const project = app.converter.convert(entryPoints);
  app.validate(project);
  for (const problem of undocumentedValues(project)) app.logger.warn(problem);
  return project;
}

/** The values of a type like `(typeof STATES)[number]`. TypeDoc's `@useDeclaredType` fails on `keyof typeof X | 'y'`. */
function computedValues(context, alias) {
  const symbol = context.getSymbolFromReflection(alias);
  if (!symbol?.declarations.some((node) => /\btypeof\b/.test(node.getText()))) return undefined;
  const { types } = context.checker.getDeclaredTypeOfSymbol(symbol);
  if (!types?.every((type) => type.isLiteral())) return undefined;
  return new UnionType(types.map(({ value }) => new LiteralType(value)));
}

/** Exported names are unique in src/, so a comment may refer to a name of any entry point. */
function moduleWith(project, names) {
  return project.getReflectionsByKind(ReflectionKind.Module).find((module) => module.getChildByName(names));
}

/** TypeDoc looks for the target of `@inheritDoc` only in the comment's own module, unless the tag names another. */
function qualifyInheritDoc(project) {
  for (const { comment } of Object.values(project.reflections)) {
    const tag = comment?.summary.find((part) => part.tag === '@inheritDoc');
    const module = tag?.text && moduleWith(project, tag.text.split('.'));
    if (!module) continue;
    tag.text =
      (module.name === NOT_EXPORTED ? `${module.parent.name}!"${NOT_EXPORTED}".` : `${module.name}!`) + tag.text;
  }
}

/** Returns an import statement for each entry point that exports `reflection`. */
export function importsOf(reflection) {
  return reflection.project.children.flatMap((module) =>
    module.children
      .filter((child) => (child.isReference() ? child.getTargetReflectionDeep() : child) === reflection)
      .map(({ name }) => `import ${reflection.kindOf(VALUE) ? '' : 'type '}{ ${name} } from '${module.name}';`),
  );
}

function undocumentedValues(project) {
  return project.children
    .flatMap((module) => module.getChildrenByKind(VALUE))
    .filter((value) => ![value, ...(value.signatures ?? [])].some((each) => each.comment?.hasVisibleComponent()))
    .map((value) => `${value.getFriendlyFullName()} is exported without a doc comment`);
}

/** TypeDoc checks only the comments that it renders. This checks the links in all others too. */
export function unresolvedLinks(root) {
  const host = { ...ts.sys, onUnRecoverableConfigFileDiagnostic: console.error };
  const { fileNames, options } = ts.getParsedCommandLineOfConfigFile(join(root, 'tsconfig.build.json'), {}, host);
  const program = ts.createProgram(fileNames, options);
  const checker = program.getTypeChecker();
  const files = fileNames.map((name) => program.getSourceFile(name));
  const exported = new Map(
    files
      .flatMap((file) => [...(checker.getSymbolAtLocation(file)?.exports ?? [])])
      .filter(([, symbol]) => !(symbol.flags & ts.SymbolFlags.Alias)),
  );
  const resolves = (link) => {
    if (link.text.startsWith('://') || (link.name && checker.getSymbolAtLocation(link.name)?.declarations)) return true;
    // The compiler does not resolve links to private members.
    const privateName = /^\{@link (#\w+)/.exec(link.getText())?.[1];
    if (privateName)
      return ts.findAncestor(link, ts.isClassLike)?.members.some(({ name }) => name?.text === privateName);
    const [name, member] = (link.name?.getText() ?? '').split('.');
    const symbol = exported.get(name);
    if (symbol === undefined || member === undefined) return symbol !== undefined;
    return [checker.getDeclaredTypeOfSymbol(symbol), checker.getTypeOfSymbol(symbol)].some((type) =>
      type.getProperty(member),
    );
  };
  const problems = [];
  const visit = (node) => {
    if (ts.isJSDocLinkLike(node) && !resolves(node)) {
      const file = node.getSourceFile();
      const { line } = file.getLineAndCharacterOfPosition(node.pos);
      problems.push(`${relative(root, file.fileName)}:${line + 1}: ${node.getText()} does not resolve`);
    }
    node.jsDoc?.forEach(visit);
    node.forEachChild(visit);
  };
  files.forEach(visit);
  return problems;
}
