// Finds what has disappeared between two versions of the declarations. It walks both in parallel from the exports and
// compares structure, so moving a member to a base type or renaming a type that is not exported is not a removal.
// It checks presence, not assignability: the TypeScript programs of each release check that.
import { exportsOf, ts } from './declarations.mjs';

/** A generic method can return a new instantiation at every level. No declared type is nested this deep. */
const MAX_DEPTH = 16;

/**
 * Both are the declarations of a module that exports each entry point as a namespace.
 * @returns lines such as `type Node.lead` or `type Harm: "crowd"`, named as the earlier version names them.
 */
export function missingFromTypes(before, after) {
  return new Comparison(before, after).run();
}

class Comparison {
  #before;
  #after;
  #missing = new Set();
  /** The pairs of types that are still to be compared. Breadth first, so that a type is named by its shortest path. */
  #queue = [];
  #seen = new Set();
  #depth = 0;

  constructor(before, after) {
    this.#before = before;
    this.#after = after;
  }

  run() {
    for (const [entryPoint, namespace] of this.#before.exports) {
      const counterpart = this.#after.exports.get(entryPoint);
      if (counterpart === undefined) this.#missing.add(`entry point ${entryPoint}`);
      else this.#compareExports(entryPoint, namespace, counterpart);
    }
    for (const { path, before, after, discriminant, depth } of this.#queue) {
      this.#depth = depth;
      this.#compareUnions(path, before, after, discriminant);
    }
    return [...this.#missing].sort();
  }

  #compareExports(entryPoint, namespace, counterpart) {
    const remaining = exportsOf(this.#after.checker, counterpart);
    for (const [name, before] of exportsOf(this.#before.checker, namespace)) {
      const after = remaining.get(name);
      for (const [meaning, typeOf] of [
        [ts.SymbolFlags.Type, 'getDeclaredTypeOfSymbol'],
        [ts.SymbolFlags.Value, 'getTypeOfSymbol'],
      ]) {
        if (!(before.flags & meaning)) continue;
        if (after === undefined || !(after.flags & meaning)) this.#missing.add(`export ${entryPoint}.${name}`);
        else this.#enqueue(name, this.#before.checker[typeOf](before), this.#after.checker[typeOf](after));
      }
    }
  }

  /** @param discriminant a property that has been compared already. */
  #enqueue(path, before, after, discriminant) {
    const pair = `${before.id} ${after.id}`;
    if (this.#seen.has(pair) || this.#depth >= MAX_DEPTH) return;
    this.#seen.add(pair);
    this.#queue.push({ path, before, after, discriminant, depth: this.#depth + 1 });
  }

  /** A type that is not a union counts as a union with one member. */
  #compareUnions(path, before, after, discriminant) {
    const [was, is] = [this.#before.checker, this.#after.checker];
    if (after.flags & (ts.TypeFlags.Any | ts.TypeFlags.Unknown)) return;
    const candidates = membersOf(after);
    const hasVariants = membersOf(before).filter(isObject).length > 1;
    for (const member of membersOf(before)) {
      if (isObject(member)) {
        const objects = candidates.filter(isObject);
        for (const tag of hasVariants ? tagsOf(was, member) : [undefined]) {
          const counterpart = this.#counterpartOf(member, tag, objects);
          const variant = tag === undefined ? '' : `{${tag.name}=${tag.value}}`;
          if (counterpart === undefined) this.#missing.add(`type ${path}: ${variant || was.typeToString(member)}`);
          else if (before.isUnion()) this.#enqueue(path + variant, member, counterpart, tag?.name);
          else this.#compareObjects(path, member, counterpart, discriminant);
        }
      } else if (member.flags & ts.TypeFlags.Primitive || member.isIntersection()) {
        const accepted = [member, was.getBaseTypeOfLiteralType(member)].map((type) => primitiveName(was, type));
        const remains = candidates.some((type) => !isObject(type) && accepted.includes(primitiveName(is, type)));
        if (!remains) this.#missing.add(`type ${path}: ${accepted[0]}`);
      }
    }
  }

  /** Finds the member of the later union that has the same discriminant and the most similar shape. */
  #counterpartOf(member, tag, candidates) {
    const [was, is] = [this.#before.checker, this.#after.checker];
    const matching = candidates.filter((candidate) => {
      if (tag === undefined) return true;
      const property = propertiesOf(is, candidate).get(tag.name);
      return property !== undefined && membersOf(is.getTypeOfSymbol(property)).some(({ value }) => value === tag.value);
    });
    if (matching.length < 2) return matching[0];
    const shape = new Set(shapeOf(was, member));
    const score = (candidate) => shapeOf(is, candidate).filter((part) => shape.has(part)).length;
    return matching.sort((a, b) => score(b) - score(a))[0];
  }

  #compareObjects(path, before, after, discriminant) {
    const [was, is] = [this.#before.checker, this.#after.checker];
    if (isBuiltIn(this.#before, before)) {
      // Promise, Map, arrays and the like: only their type arguments are ours.
      const argumentsOf = (checker, type) => (type.target === undefined ? [] : checker.getTypeArguments(type));
      const later = argumentsOf(is, after);
      for (const [index, type] of argumentsOf(was, before).entries()) {
        if (later[index] !== undefined) this.#enqueue(`${path}<${index}>`, type, later[index]);
      }
      return;
    }

    const remaining = propertiesOf(is, after);
    for (const [name, property] of propertiesOf(was, before)) {
      const counterpart = remaining.get(name);
      if (counterpart === undefined) {
        this.#missing.add(`type ${path}.${name}`);
      } else if (property.flags & ~counterpart.flags & ts.SymbolFlags.Optional) {
        this.#missing.add(`type ${path}.${name}: optional`);
      } else if (name !== discriminant) {
        this.#enqueue(`${path}.${name}`, was.getTypeOfSymbol(property), is.getTypeOfSymbol(counterpart));
      }
    }
    const [values, laterValues] = [before.getStringIndexType(), after.getStringIndexType()];
    if (values !== undefined && laterValues !== undefined) this.#enqueue(`${path}[]`, values, laterValues);
    this.#compareSignatures(path, before.getCallSignatures(), after.getCallSignatures());
    this.#compareSignatures(`new ${path}`, publicConstructors(before), publicConstructors(after));
  }

  /** Overloads are paired in order, so a new overload has to come last. */
  #compareSignatures(path, signatures, remaining) {
    const [was, is] = [this.#before.checker, this.#after.checker];
    for (const [index, before] of signatures.entries()) {
      const after = remaining[index];
      const call = index === 0 ? path : `${path}#${index + 1}`;
      if (after === undefined) {
        this.#missing.add(`type ${call}()`);
        continue;
      }
      for (const [position, parameter] of before.parameters.entries()) {
        const counterpart = after.parameters[position];
        const name = `${call}(${parameter.name})`;
        if (counterpart === undefined) this.#missing.add(`type ${name}`);
        else this.#enqueue(name, was.getTypeOfSymbol(parameter), is.getTypeOfSymbol(counterpart));
      }
      this.#enqueue(`${call}()`, before.getReturnType(), after.getReturnType());
    }
  }
}

function membersOf(type) {
  return type.isUnion() ? type.types : [type];
}

/** A branded string is an intersection too, and is not an object. */
function isObject(type) {
  if (type.isIntersection()) return !type.types.some(({ flags }) => flags & ts.TypeFlags.Primitive);
  return (type.flags & ts.TypeFlags.Object) !== 0;
}

function primitiveName(checker, type) {
  const unbranded = type.isIntersection() ? type.types.find(({ flags }) => flags & ts.TypeFlags.Primitive) : type;
  return checker.typeToString(unbranded);
}

function isBuiltIn({ checker, program }, type) {
  if (checker.isTupleType(type)) return true;
  if (!(type.symbol?.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface))) return false;
  return type.symbol.declarations.some((declaration) => {
    const file = declaration.getSourceFile();
    return program.isSourceFileDefaultLibrary(file) || file.fileName.includes('/node_modules/');
  });
}

function isPrivate(declaration) {
  return (ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.Private) !== 0;
}

function propertiesOf(checker, type) {
  const visible = checker
    .getPropertiesOfType(type)
    .filter(
      ({ name, valueDeclaration }) =>
        !/^#|^prototype$/.test(name) && !(valueDeclaration && isPrivate(valueDeclaration)),
    );
  // The name of a property such as [Symbol.dispose] ends with an id that differs between programs.
  return new Map(visible.map((property) => [property.name.replace(/^__@(\w+)@\d+$/, '[$1]'), property]));
}

/** API Extractor omits a private constructor, so a constructor that is not declared does not count either. */
function publicConstructors(type) {
  return type.getConstructSignatures().filter(({ declaration }) => declaration && !isPrivate(declaration));
}

/**
 * Returns a tag for each value of a union member's discriminant. `{ kind: 'a' | 'b' }` has two, since a later version may
 * split it into two members.
 */
function tagsOf(checker, type) {
  for (const [name, property] of propertiesOf(checker, type)) {
    const values = membersOf(checker.getTypeOfSymbol(property));
    if (values.every((value) => value.isStringLiteral())) return values.map(({ value }) => ({ name, value }));
  }
  return [undefined];
}

/** Lists the properties, results and string literals of a type, a few levels deep. */
function shapeOf(checker, type, levels = 3) {
  return membersOf(type).flatMap((member) => {
    if (member.isStringLiteral()) return [checker.typeToString(member)];
    if (levels === 0 || !isObject(member)) return [];
    const parts = [
      ...[...propertiesOf(checker, member)].map(([name, property]) => [`.${name}`, checker.getTypeOfSymbol(property)]),
      ...member.getCallSignatures().map((signature) => ['()', signature.getReturnType()]),
    ];
    return parts.flatMap(([name, inner]) => [name, ...shapeOf(checker, inner, levels - 1).map((rest) => name + rest)]);
  });
}
