// Reads the public names with TypeDoc, as plain data. Each entry and each of its members has a `name`, a `file` and
// `forms`: the `code`, `text` and `examples` of each overload.
import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { Application, Converter, ReflectionKind, TSConfigReader } from 'typedoc';
import { root } from '../lib/root.mjs';

const tsconfig = join(import.meta.dirname, 'tsconfig.json');
/** These get the members of a public type through one that is not public. */
const BASES = { Client: ['Kv'], StartOptions: ['NodeOptions'], ResolvedNodeOptions: ['NodeOptions'] };
/** The types of fields as they are written. TypeDoc expands aliases in them, and prints methods as `any`. */
const writtenTypes = new WeakMap();

/** A name that several entry points export comes once, for the first of them. */
export async function readDeclarations() {
  const entryPoints = JSON.parse(readFileSync(tsconfig, 'utf8')).files.map((path) => join(import.meta.dirname, path));
  const options = {
    ...{ tsconfig, entryPoints, name: 'kvorum', readme: 'none', sort: ['source-order'], logLevel: 'Error' },
    ...{ skipErrorChecking: true, excludeExternals: true, excludeProtected: true, excludeInternal: true },
    ...{ disableGit: true, sourceLinkTemplate: '{path}', sortEntryPoints: false },
  };
  const typedoc = await Application.bootstrap(options, [new TSConfigReader()]);
  typedoc.converter.on(Converter.EVENT_CREATE_DECLARATION, rememberType);
  const project = await typedoc.convert();
  if (project === undefined) throw new Error('TypeDoc cannot read the declarations: run "npm run build"');
  const all = project.children.flatMap(({ children }) => children).filter((each) => !each.isReference());
  return all.map((each) => entryOf(each, all));
}

function rememberType(context, item) {
  const type = context.getSymbolFromReflection(item)?.declarations?.[0]?.type;
  if (!item.kindOf(ReflectionKind.Property) || type === undefined) return;
  const text = type
    .getText()
    .replace(/\/\*.*?\*\/|readonly (?=\w+\??:)/gs, '')
    .replace(/\s+/g, ' ')
    .replaceAll('; }', ' }');
  writtenTypes.set(item, item.flags.isOptional ? text.replace(/ \| undefined$/, '') : text);
}

function entryOf(declaration, all) {
  const names = BASES[declaration.name] ?? declaration.extendedTypes?.map((type) => type.reflection?.name) ?? [];
  const bases = all.filter(({ name }) => names.includes(name));
  const isInBase = ({ name, flags }) => flags.isInherited && bases.some((base) => base.getChildByName([name]));
  const isOfLanguage = ({ name, overwrites }) => /^(\[|constructor$)/.test(name) || overwrites?.name === 'Error.name';
  const members = (declaration.children ?? []).filter((member) => !isInBase(member) && !isOfLanguage(member));
  return {
    ...itemOf(declaration),
    isOfClient: declaration.parent === all[0].parent,
    bases: bases.map(({ name }) => name),
    isIterable: declaration.getChildByName(['[asyncIterator]']) !== undefined,
    isDisposable: declaration.getChildByName(['[asyncDispose]']) !== undefined,
    members: members.map(itemOf),
  };
}

function itemOf(item) {
  const signatures = item.signatures ?? (item.flags.isOptional ? undefined : item.type?.declaration?.signatures);
  const { name } = item;
  const forms = signatures?.map((each) =>
    formOf(callOf(item, each), each.comment ?? item.comment, each.parameters),
  ) ?? [formOf(codeOf(item), item.comment ?? item.getSignature?.comment)];
  const compiled = relative(root, item.sources[0].fullFileName).replaceAll('\\', '/');
  const file = compiled.replace('/dist/', '/src/').replace(/\.d\.ts$/, '.ts');
  return { name, file, forms, isCall: signatures !== undefined };
}

function callOf(item, signature) {
  const parameters = signature.parameters.map((each) => `${each.flags.isRest ? '...' : ''}${fieldOf(each)}`);
  return `${nameOf(item)}${genericsOf(signature)}(${parameters.join(', ')}): ${signature.type.toString()}`;
}

function codeOf(item) {
  const name = `${item.name}${genericsOf(item)}`;
  if (item.kindOf(ReflectionKind.Class)) return `class ${name}`;
  if (item.kindOf(ReflectionKind.Interface)) return `interface ${name}`;
  if (item.kindOf(ReflectionKind.TypeAlias)) return `type ${name}${item.type ? ` = ${item.type.toString()}` : ''}`;
  if (!item.kindOf(ReflectionKind.Variable)) return fieldOf(item);
  // Without its value, so that a new version does not change the page.
  return `const ${typeof item.type.value === 'string' ? `${name}: string` : fieldOf(item)}`;
}

function fieldOf(item) {
  return `${nameOf(item)}: ${writtenTypes.get(item) ?? (item.type ?? item.getSignature.type).toString()}`;
}

/** TypeDoc has its own name for a destructured parameter. */
function nameOf({ name, flags }) {
  return `${name.replace('__namedParameters', 'options')}${flags.isOptional ? '?' : ''}`;
}

function genericsOf({ typeParameters = [] }) {
  return typeParameters.length === 0 ? '' : `<${typeParameters.map(({ name }) => name).join(', ')}>`;
}

function formOf(code, comment, parameters = []) {
  const examples = comment?.getTags('@example').map(({ content }) => markdownOf(content)) ?? [];
  const notes = parameters.flatMap((each) =>
    each.comment ? `- \`${each.name}\`: ${markdownOf(each.comment.summary)}` : [],
  );
  const text = [markdownOf(comment?.summary ?? []), ...notes].join('\n\n');
  return { code: code.replace(/<ArrayBufferLike>|, any, any(?=>)/g, '').replaceAll('"', "'"), text, examples };
}

function markdownOf(parts) {
  return parts.map(({ kind, text }) => (kind === 'inline-tag' ? `\`${text}\`` : text)).join('');
}
