// Reads the declarations of an installed package, with API Extractor and the TypeScript that it bundles. The project's
// own TypeScript 7 has no stable API. This file is JavaScript because the bundled compiler cannot be imported by name.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';

const require = createRequire(import.meta.url);
export const ts = createRequire(require.resolve('@microsoft/api-extractor'))('typescript');

const COMPILER_OPTIONS = {
  module: 'nodenext',
  lib: ['es2023', 'esnext.disposable'],
  types: ['node'],
  strict: true,
  exactOptionalPropertyTypes: true,
  skipLibCheck: true,
};

/**
 * Returns a function that creates a program from one declaration file, and returns its checker and its exports by name.
 * The programs share the parsed files of installed packages, such as the standard library and @types/node.
 */
export function declarationLoader(overrides = {}) {
  const { options } = ts.convertCompilerOptionsFromJson({ ...COMPILER_OPTIONS, ...overrides }, import.meta.dirname);
  const plain = ts.createCompilerHost(options);
  const parsed = new Map();
  const getSourceFile = (name, ...rest) => {
    if (!parsed.has(name) || !name.includes('/node_modules/')) parsed.set(name, plain.getSourceFile(name, ...rest));
    return parsed.get(name);
  };
  const host = { ...plain, getSourceFile, jsDocParsingMode: ts.JSDocParsingMode.ParseNone };
  return (path) => {
    const program = ts.createProgram([path], options, { ...host, getCurrentDirectory: () => dirname(path) });
    const checker = program.getTypeChecker();
    return { program, checker, exports: exportsOf(checker, checker.getSymbolAtLocation(program.getSourceFile(path))) };
  };
}

export function exportsOf(checker, module) {
  const resolved = (symbol) => (symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol);
  return new Map(checker.getExportsOfModule(module).map((symbol) => [symbol.name, resolved(symbol)]));
}

/** Returns the members of `GraftErrorCode`. Leaves the standard library out, which is most of the cost. */
export function readErrorCodes(project) {
  const path = declarationFile(project, 'graft-election');
  const { checker, exports } = declarationLoader({ noLib: true, lib: undefined, types: [] })(path);
  return checker.getDeclaredTypeOfSymbol(exports.get('GraftErrorCode')).types.map(({ value }) => value);
}

/**
 * Writes a module that exports each entry point as a namespace, and returns its path. With this as the only input of
 * API Extractor, a type that several entry points share is reported once.
 */
function writeEntryPoints(project) {
  const entryPoints = project.entryPoints.filter((name) => !name.endsWith('.json')).sort();
  const lines = entryPoints.map((name) => {
    // API Extractor follows relative imports only.
    const path = relative(project.directory, declarationFile(project, name)).replace(/\.d\.(m?)ts$/, '.$1js');
    return `export * as ${name.replace(/\W/g, '_')} from './${path}';\n`;
  });
  const path = join(project.directory, 'entry-points.d.ts');
  writeFileSync(path, lines.join(''));
  return path;
}

function declarationFile(project, specifier) {
  const { options } = ts.convertCompilerOptionsFromJson(COMPILER_OPTIONS, project.directory);
  const importer = join(project.directory, 'index.ts');
  const found = ts.resolveModuleName(specifier, importer, options, ts.sys, undefined, undefined, ts.ModuleKind.ESNext);
  if (found.resolvedModule?.extension.startsWith('.d.') !== true) throw new Error(`${specifier} has no declarations`);
  return found.resolvedModule.resolvedFileName;
}

/** Returns API Extractor's report of all entry points, including the types that are reachable but not exported. */
export function typeReport(project) {
  const { Extractor, ExtractorConfig } = require('@microsoft/api-extractor');
  const entryPoints = writeEntryPoints(project);
  const reportFolder = join(project.directory, 'report');
  mkdirSync(reportFolder, { recursive: true });
  const ignored = { default: { logLevel: 'none', addToApiReportFile: false } };
  const config = ExtractorConfig.prepare({
    configObjectFullPath: undefined,
    packageJsonFullPath: join(project.directory, 'package.json'),
    configObject: {
      projectFolder: project.directory,
      mainEntryPointFilePath: entryPoints,
      newlineKind: 'lf',
      compiler: { overrideTsconfig: { compilerOptions: COMPILER_OPTIONS, files: [entryPoints] } },
      apiReport: {
        enabled: true,
        reportFileName: 'types',
        reportFolder,
        reportTempFolder: join(reportFolder, 'temp'),
        includeForgottenExports: true,
      },
      messages: {
        compilerMessageReporting: { default: { logLevel: 'error' } },
        extractorMessageReporting: ignored,
        tsdocMessageReporting: ignored,
      },
    },
  });
  const errors = [];
  const messageCallback = (message) => {
    if (message.logLevel === 'error') errors.push(message.formatMessageWithLocation(project.directory));
    message.handled = true;
  };
  if (!Extractor.invoke(config, { localBuild: true, messageCallback }).succeeded) throw new Error(errors.join('\n'));
  return compact(readFileSync(join(reportFolder, 'types.api.md'), 'utf8'));
}

/** Drops the comments that say whether an item is documented, so that writing a doc comment does not change the report. */
function compact(report) {
  const code = codeOf(report)
    .replace(/ \(undocumented\)|(?<=\/\/) @public/g, '')
    .replace(/^ *\/\/( \(No @packageDocumentation.*)?\n/gm, '')
    .replace(/\n{2,}/g, '\n')
    .replace(/(?<=^ {4}export \{\n)[^}]*(?=\n {4}\})/gm, sortedExports)
    .trim();
  return `# Types of the public API\n\nGenerated by \`npm run api-report\`; see README.md.\n\n\`\`\`ts\n${code}\n\`\`\`\n`;
}

/** API Extractor lists the exports of a namespace in source order, which changes when files move. */
function sortedExports(list) {
  const names = list.split(',').map((name) => name.trim());
  return names
    .sort()
    .map((name) => `        ${name},`)
    .join('\n');
}

function codeOf(report) {
  return /```ts\n(.*)```/s.exec(report)?.[1] ?? 'export {};';
}

/** Writes the code of a report as a module with the same exports as that of `writeEntryPoints`, and returns its path. */
export function writeReportedTypes(project, report) {
  const path = join(project.directory, 'reported.d.ts');
  writeFileSync(path, `${codeOf(report).replace(/^declare namespace /gm, 'export $&')}\nexport {};\n`);
  return path;
}
