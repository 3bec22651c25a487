/** Parses the configuration file: a YAML map of options, with the line of each for messages. */
import { invisible, showGiven } from '@kvorum/server/options/option-error.js';
import {
  isMap,
  isScalar,
  LineCounter,
  parseDocument,
  type Scalar,
  visit,
  type YAMLParseError,
  type YAMLWarning,
} from 'yaml';
import { wordsOf } from '../command-error.js';

/** An option in the file. */
export interface FileEntry {
  readonly value: unknown;
  readonly line: number;
}

export interface FileContent {
  readonly entries: ReadonlyMap<string, FileEntry>;
  /** Messages that begin with `path:line:column:`. */
  readonly problems: readonly string[];
}

/** Parses the text of the file. Never throws: errors are in `problems`. */
export function parseYamlFile(path: string, text: string): FileContent {
  const entries = new Map<string, FileEntry>();
  const counter = new LineCounter();
  const document = parseDocument(text, { lineCounter: counter, prettyErrors: false });
  const at = (offset: number): string => {
    const { line, col } = counter.linePos(offset);
    return `${path}:${line}:${col}`;
  };
  // Later errors usually follow from the first.
  const [fault] = [...document.errors, ...document.warnings];
  if (fault !== undefined) return { entries, problems: [`${at(fault.pos[0])}: ${explainFault(fault, text)}`] };
  visit(document, { Scalar: (_, node) => keepText(node) });
  const root = document.contents;
  if (root === null) return { entries, problems: [] };
  if (!isMap(root)) {
    return { entries, problems: [`${at(root.range?.[0] ?? 0)}: expected one option per line, such as "nodeId: 1"`] };
  }
  const problems: string[] = [];
  for (const pair of root.items) {
    const key: unknown = pair.key;
    const offset = isScalar(key) ? (key.range?.[0] ?? 0) : 0;
    if (!isScalar(key) || typeof key.value !== 'string') {
      problems.push(`${at(offset)}: expected the name of an option, not a list, a map or a number`);
      continue;
    }
    try {
      entries.set(key.value, { value: toPlain(pair.value, document), line: counter.linePos(offset).line });
    } catch (error) {
      // Problems with aliases are only detected here. For too many, the parser speaks of an attack.
      const reason = wordsOf(error).replace(
        /^Excessive alias count.*/,
        'too many aliases (*name); write the values out',
      );
      problems.push(`${at(offset)}: ${reason}`);
    }
  }
  return { entries, problems };
}

/** Replaces the parser's message if it would not help. */
function explainFault({ code, message, pos: [offset] }: YAMLParseError | YAMLWarning, text: string): string {
  if (code === 'MULTIPLE_DOCS') return 'the line --- begins a second document; only one is allowed';
  const [line = ''] = text.slice(text.lastIndexOf('\n', offset - 1) + 1).split('\n', 1);
  if (line.search(invisible) === -1) return message;
  return `the line has an invisible character, perhaps copied from a web page: ${showGiven(line)}; retype its spaces`;
}

/**
 * YAML parses `1.10` as 1.1 and `007` as 7, but the option may be a name. So numbers that would print differently stay
 * text.
 */
function keepText(node: Scalar): void {
  const { value, source } = node;
  if (typeof value !== 'number' && typeof value !== 'boolean') return;
  if (source !== undefined && String(value) !== source) node.value = source;
}

function toPlain(node: unknown, document: ReturnType<typeof parseDocument>): unknown {
  if (typeof node !== 'object' || node === null || !('toJS' in node) || typeof node.toJS !== 'function') return null;
  // Refuses alias bombs. A configuration file hardly needs aliases.
  const value: unknown = node.toJS(document, { maxAliasCount: 10 });
  return value;
}
