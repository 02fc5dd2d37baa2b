// Answers questions about the checked-in report of the public types, so it needs no build.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { declarationLoader, exportsOf, ts, writeReportedTypes } from '../../compatibility/api/declarations.mjs';

const REPORT = new URL('../../compatibility/api/types.api.md', import.meta.url);

export class PublicTypes {
  /** The exported values and types of all entry points, by name. */
  exports = new Map();
  /** The members and string literals of every type that is reachable from an export. */
  members = new Set();
  #entryPoints = new Map();
  #checker;

  constructor() {
    const directory = mkdtempSync(join(tmpdir(), 'graft-docs-names-'));
    try {
      const path = writeReportedTypes({ directory }, readFileSync(REPORT, 'utf8'));
      // ES5 has Pick and Omit. The later libraries and those of Node.js would take seconds to load.
      const { program, checker, exports } = declarationLoader({ lib: ['es5'], types: [] })(path);
      this.#checker = checker;
      for (const [name, namespace] of exports) this.#entryPoints.set(name, exportsOf(checker, namespace));
      this.exports = new Map([...this.#entryPoints.values()].flatMap((symbols) => [...symbols]));
      this.#collectMembers(program.getSourceFile(path));
    } finally {
      rmSync(directory, { recursive: true });
    }
  }

  /** Returns the exports of an entry point such as `graft-election/pool`, or undefined if there is no such entry point. */
  exportsOf(specifier) {
    return this.#entryPoints.get(specifier.replace(/\W/g, '_'));
  }

  /** Follows a path such as `['status()', 'work']` from an export. It may begin with a static or an instance member. */
  hasPath(exportName, path) {
    const checker = this.#checker;
    const symbol = this.exports.get(exportName);
    let types = [checker.getTypeOfSymbol(symbol), checker.getDeclaredTypeOfSymbol(symbol)];
    for (const step of path) {
      types = types
        .flatMap((type) => (type.isUnion() ? type.types : type))
        .flatMap((type) => checker.getPropertyOfType(checker.getApparentType(type), step.replace('()', '')) ?? [])
        .map((member) => checker.getNonNullableType(checker.getTypeOfSymbol(member)));
      if (step.endsWith('()'))
        types = types.flatMap((type) => type.getCallSignatures().map((call) => call.getReturnType()));
    }
    return types.length > 0;
  }

  #collectMembers(node) {
    if (ts.isLiteralTypeNode(node) && ts.isStringLiteral(node.literal)) this.members.add(node.literal.text);
    if ((ts.isTypeElement(node) || ts.isClassElement(node)) && node.name?.text) this.members.add(node.name.text);
    ts.forEachChild(node, (child) => this.#collectMembers(child));
  }
}
