/** Shell commands and code that read a key, for the user to copy. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { baseOf, boundsOfPath, bytesOf, literal, percent, splitPath, textOf, unsafe } from './key.js';

/** Quotes text for `sh`, where everything between single quotes is literal. */
function quoted(text: string): string {
  return /^[\w/.:-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}

export function snippetsOf(
  path: string,
  { protocol, host }: Pick<Location, 'protocol' | 'host'>,
): Readonly<Record<string, string>> {
  const { keyspace } = splitPath(path);
  const isNamed = keyspace !== 'default';
  const binary = boundsOfPath(path).start;
  const text = textOf(bytesOf(binary));
  const base64 = btoa(binary);
  const endpoint = protocol === 'https:' ? `https://${host}` : host;
  const key = text === undefined || text.search(unsafe) >= 0 ? `--base64 ${base64}` : quoted(text);
  const option = `${isNamed ? `--keyspace ${keyspace} ` : ''}-e ${quoted(endpoint)}`;
  return {
    curl: `curl ${/(^|\/)\.\.?(\/|$)/.test(binary) ? '--path-as-is ' : ''}${quoted(`${protocol}//${host}${baseOf(keyspace)}/kv/${percent(binary)}`)}`,
    // Without `--no`, npx offers to install whatever package has this name.
    CLI: `npx --no kvorum get ${key === quoted(text ?? '') && text?.startsWith('-') ? `${option} -- ${key}` : `${key} ${option}`}`,
    TypeScript: [
      "import { connect } from 'kvorum/client';",
      '',
      `const kv = await connect('${endpoint}');`,
      `const found = await kv${isNamed ? `.keyspace('${keyspace}')` : ''}.get(${text === undefined ? `Buffer.from('${base64}', 'base64')` : literal(text)});`,
      'console.log(found?.text());',
      'await kv.close();',
    ].join('\n'),
  };
}

/** Uses `execCommand`, because `navigator.clipboard` exists only over HTTPS and on localhost. */
function copy(element: Element | null | undefined): boolean {
  if (!element) return false;
  getSelection()?.selectAllChildren(element);
  return document.execCommand('copy');
}

/** How long a button shows "Copied". */
const COPIED_MS = 3_000;

export function Snippets({ path }: { readonly path: string }): JSX.Element {
  const [copied, setCopied] = useState<string>();
  useEffect(() => {
    const timer = setTimeout(() => setCopied(undefined), COPIED_MS);
    return () => clearTimeout(timer);
  }, [copied]);
  return (
    <details>
      <summary>In a shell or program</summary>
      {Object.entries(snippetsOf(path, location)).map(([name, text]) => (
        <div key={name} class="snippet">
          <pre tabIndex={0}>{text}</pre>
          <button
            type="button"
            onClick={({ currentTarget }) => copy(currentTarget.previousElementSibling) && setCopied(name)}
          >
            {copied === name ? 'Copied' : `Copy ${name}`}
          </button>
        </div>
      ))}
    </details>
  );
}
