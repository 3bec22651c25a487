// Finds what breaks a program that was written against older declarations. The compiler's own test of assignability
// does not fit: it accepts a lost option and a method that takes less, and refuses each class with private members.
import ts from 'typescript';

const { SignatureKind, SymbolFlags, TypeFlags } = ts;
/** Programs get these from kvorum and only hand them back, so they may gain members, as classes may. */
const HANDLES = new Set([
  'client Kv',
  'client Lease',
  'client Txn',
  'client WatchEvent',
  'grpc ServerCall',
  'server ResolvedNodeOptions',
]);
/** The same for this parameter of the codecs, a message that was decoded before. */
const HANDLE_PARAMETER = 'base';
/** Through these last parameters, kvorum's own tests reach all of a node. No entry exports them. */
const INTERNAL = new Set(['StartDeps', 'RecoveryDeps', 'RestoreDeps']);
/** Places that may get new values: error codes, and the names of options. */
const GROWING = /(Error\w*(\.error)?|^GrpcStatus)\.code$|ErrorCode$|^OptionName$/;

/** Sentences such as "Queue.add is gone". `old` and `now` are two of the `modules` of `compiled`. */
export function findBreaks(compiled, old, now) {
  return [...new Set(new Comparison(compiled).entries(old, now))].sort();
}

/**
 * Walks two versions side by side. Each method returns the breaks. `isInput` says that the program makes the value,
 * so the new type must cover the old one; otherwise the old must cover the new. Each parameter turns this around.
 */
class Comparison {
  #checker;
  #isForeign;
  /** The breaks of each pair of object types; none while it is being compared, which ends cycles. */
  #known = new Map();
  /** The generic types that are being compared. Their methods can return ever new instances. */
  #open = [];
  /** The old types that programs pass, and those that they get. */
  #inputs = new Set();
  #results = new Set();

  constructor({ checker, isForeign }) {
    this.#checker = checker;
    this.#isForeign = isForeign;
  }

  entries(old, now) {
    const kept = [...old.keys()].filter((entry) => now.has(entry));
    const ofValues = kept.flatMap((entry) => this.#values(old.get(entry), now.get(entry), entry));
    // A copy, because the names of types are all walked as results.
    const results = new Set(this.#results);
    return [
      ...[...old.keys()].filter((entry) => !now.has(entry)).map((entry) => `the entry ${entry} is gone`),
      ...ofValues,
      ...kept.flatMap((entry) => this.#typeNames(old.get(entry), now.get(entry), entry, results)),
    ];
  }

  #values(old, now, entry) {
    return this.#checker.getExportsOfModule(old).flatMap(({ name }) => {
      const [was, is] = [old, now].map((module) => this.#typeOf(module).getProperty(name));
      if (was === undefined) return [];
      if (is === undefined) return `${name} of ${entry} is gone`;
      // A constant, such as the version, may get another value.
      const kinds = [was, is]
        .map((value) => this.#typeOf(value))
        .map((type) => (type.isLiteral() ? this.#checker.getBaseTypeOfLiteralType(type) : type));
      return this.#types(...kinds, false, name);
    });
  }

  /**
   * The values have shown which types programs only make; those may take more. Any other counts as a result, such as an
   * answer over HTTP. That holds even if each function now returns a narrower type: programs also use the name.
   */
  #typeNames(old, now, entry, results) {
    return this.#checker.getExportsOfModule(old).flatMap((symbol) => {
      const other = this.#checker.tryGetMemberInModuleExports(symbol.name, now);
      if (other === undefined) return `${symbol.name} of ${entry} is gone`;
      const [was, is] = [symbol, other].map((each) => this.#checker.getDeclaredTypeOfSymbol(each));
      const breaks = this.#types(was, is, false, symbol.name);
      const named = was.aliasSymbol ?? was.symbol;
      return this.#inputs.has(named) && !results.has(named)
        ? breaks.filter((text) => text.endsWith(' is gone'))
        : breaks;
    });
  }

  #types(old, now, isInput, place) {
    const reached = isInput ? this.#inputs : this.#results;
    for (const type of [old, old.getNonNullableType()]) reached.add(type.aliasSymbol ?? type.symbol ?? type);
    const [given, allowed] = isInput ? [old, now] : [now, old];
    if (old === now || allowed.flags & (TypeFlags.Any | TypeFlags.Unknown | TypeFlags.Void)) return [];
    // Where a type has become a parameter, old programs get its default.
    const wasGeneric = kindsOf(old).some((kind) => kind.isTypeParameter());
    const filled = (type) => kindsOf(type).flatMap((kind) => kindsOf((!wasGeneric && kind.getDefault()) || kind));
    const takesAll = (kind) => kind.isTypeParameter() && kind.getConstraint() === undefined;
    if (isInput && !wasGeneric && filled(now).some(takesAll)) return [];
    return filled(given).flatMap((kind) => {
      if (!isInput && kind.isLiteral() && GROWING.test(place)) return [];
      if (kindsOf(allowed).includes(kind)) return [];
      const tries = filled(allowed)
        .filter((other) => this.#isSameKind(kind, other))
        .map((other) => (isInput ? this.#kinds(kind, other, true, place) : this.#kinds(other, kind, false, place)));
      const change = isInput ? 'no longer takes' : 'can now be';
      return fewest(tries) ?? `${place} ${change} ${this.#checker.typeToString(kind)}`;
    });
  }

  #isSameKind(given, allowed) {
    if (isObject(given) && isObject(allowed)) {
      // Cases of a union differ in one of these members.
      return ['kind', 'type'].every((name) => {
        const tags = [given, allowed].map((type) => type.getProperty(name)).map((tag) => tag && this.#typeOf(tag));
        return !tags.every((tag) => tag?.isStringLiteral()) || tags[0].value === tags[1].value;
      });
    }
    if (given.flags & allowed.flags & TypeFlags.InstantiableNonPrimitive) return true;
    return !(given.flags & TypeFlags.Any) && this.#checker.isTypeAssignableTo(given, allowed);
  }

  #kinds(old, now, isInput, place) {
    if (old === now || !isObject(old) || !isObject(now)) return [];
    const isBuiltIn = old.target !== undefined && old.target === now.target && old.typeArguments !== undefined;
    const generics = `${old.target?.id} ${now.target?.id}`;
    const areLists =
      this.#checker.isArrayType(old) &&
      (this.#checker.isArrayType(now) || (isInput && now.symbol?.name === 'Iterable'));
    if (isBuiltIn || areLists || (old.typeArguments?.length > 0 && this.#open.includes(generics))) {
      const [was, is] = [old, now].map(
        (type) => type.typeArguments?.slice(0, type.target.typeParameters?.length ?? 0) ?? [],
      );
      return was.flatMap((type, at) => this.#types(type, is[at] ?? type, isInput, place));
    }
    const symbol = [old.aliasSymbol, old.symbol].find((each) => isNamedType(each) && !this.#isForeign(each));
    const name = symbol?.name;
    if (INTERNAL.has(name)) return [];
    // What a program only hands back is compared where the program gets it.
    const isHandle = old.symbol?.flags & SymbolFlags.Class || HANDLES.has(`${packageOf(symbol)} ${name}`);
    if (isInput && isHandle && name === (now.aliasSymbol ?? now.symbol)?.name) return [];
    const key = `${old.id} ${now.id} ${isInput}`;
    if (!this.#known.has(key)) {
      this.#known.set(key, []);
      this.#open.push(generics);
      this.#known.set(key, [
        ...new Set([
          ...this.#members(old, now, isInput, name ?? place),
          ...this.#calls(old, now, isInput, name ?? place),
        ]),
      ]);
      this.#open.pop();
    }
    return this.#known.get(key);
  }

  #members(old, now, isInput, place) {
    const [was, is] = [old, now].map(publicMembers);
    const changed = [...was].flatMap(([name, member]) => {
      const other = is.get(name);
      // An input may ask for fewer methods, but it must not ignore an option.
      const isUnneeded = isInput && (this.#isForeign(member) || member.flags === SymbolFlags.Method);
      if (other === undefined) return isUnneeded ? [] : `${place}.${name} is gone`;
      return this.#types(this.#typeOf(member), this.#typeOf(other), isInput, `${place}.${name}`);
    });
    const indexed = this.#checker.getIndexInfosOfType(old).flatMap(({ keyType, type }) => {
      const other = this.#checker.getIndexInfosOfType(now).find((index) => index.keyType === keyType);
      if (other !== undefined) return this.#types(type, other.type, isInput, `${place}[]`);
      return isInput && this.#isForeign(old.symbol) && was.size > 0 ? [] : `${place}[] is gone`;
    });
    const required = [...is].filter(
      ([name, { flags }]) => isInput && !was.has(name) && !(flags & SymbolFlags.Optional),
    );
    return [...changed, ...indexed, ...required.map(([name]) => `${place}.${name} is now required`)];
  }

  /** Each old overload needs a new one that serves its callers. */
  #calls(old, now, isInput, place) {
    return [SignatureKind.Call, SignatureKind.Construct].flatMap((kind) => {
      const [was, is] = [old, now].map((type) =>
        this.#checker.getSignaturesOfType(type, kind).filter(({ declaration }) => isPublic(declaration)),
      );
      return was.flatMap(
        (call) => fewest(is.map((other) => this.#call(call, other, isInput, place))) ?? `${place}() is gone`,
      );
    });
  }

  #call(old, now, isInput, place) {
    const parameters = old.parameters.flatMap(({ name }, at) => {
      if (at >= now.parameters.length && !ts.hasRestParameter(now.declaration)) return `${place}(${name}) is gone`;
      return this.#types(
        old.getTypeParameterAtPosition(at),
        now.getTypeParameterAtPosition(at),
        !isInput && name !== HANDLE_PARAMETER,
        `${place}(${name})`,
      );
    });
    const bounds = (old.typeParameters ?? []).flatMap((type, at) => {
      const [was, is] = [type, now.typeParameters?.[at]].map(
        (each) => each?.getConstraint() ?? this.#checker.getUnknownType(),
      );
      return this.#types(was, is, !isInput, `${place}<${type.symbol.name}>`);
    });
    const added = !isInput && now.minArgumentCount > old.minArgumentCount ? [`${place}() needs more arguments`] : [];
    return [
      ...parameters,
      ...bounds,
      ...added,
      ...this.#types(old.getReturnType(), now.getReturnType(), isInput, `${place}()`),
    ];
  }

  #typeOf(symbol) {
    return this.#checker.getTypeOfSymbol(symbol);
  }
}

function publicMembers(type) {
  const members = type
    .getProperties()
    .filter(({ name, valueDeclaration }) => !/^#|^prototype$/.test(name) && isPublic(valueDeclaration));
  // The compiler's name for a symbol as a key ends with a number, which differs between versions.
  return new Map(members.map((member) => [member.name.replace(/^__@(\w+)@\d+$/, '[$1]'), member]));
}

const isPublic = (node) => node === undefined || !(ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Private);
const isNamedType = (symbol) => symbol?.flags & SymbolFlags.Type && !symbol.name.startsWith('__');
const packageOf = (symbol) => symbol?.declarations[0].getSourceFile().fileName.match(/.*\/(\w+)\/dist\//)?.[1];
const isObject = (type) => (type.flags & (TypeFlags.Object | TypeFlags.Intersection)) !== 0;
const kindsOf = (type) => (type.isUnion() ? type.types : [type]);
const fewest = (lists) => lists.toSorted((a, b) => a.length - b.length)[0];
