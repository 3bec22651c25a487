/** Shell commands and code that read a key, for the user to copy. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { splitPath, textOf } from './key.js';

/** Quotes text for `sh`, where everything between single quotes is literal. */
function quoted(text: string): string {
  return /^[\w/.:-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}

export function snippetsOf(
  path: string,
  { protocol, host }: Pick<Location, 'protocol' | 'host'>,
): Readonly<Record<string, string>> {
  const { keyspace, key: encoded } = splitPath(path);
  const isNamed = keyspace !== 'default';
  const bytes = Uint8Array.from(encoded.match(/%[0-9a-f]{2}|[^%]/g) ?? [], (part) =>
    part.length === 3 ? Number.parseInt(part.slice(1), 16) : part.charCodeAt(0),
  );
  const text = textOf(bytes);
  const base64 = btoa(String.fromCharCode(...bytes));
  const endpoint = protocol === 'https:' ? `https://${host}` : host;
  const key = text === undefined ? `--base64 ${base64}` : quoted(text);
  const option = `${isNamed ? `--keyspace ${keyspace} ` : ''}-e ${quoted(endpoint)}`;
  return {
    curl: `curl ${quoted(`${protocol}//${host}${path}`)}`,
    // Without `--no`, npx offers to install whatever package has this name.
    CLI: `npx --no kvorum get ${text?.startsWith('-') ? `${option} -- ${key}` : `${key} ${option}`}`,
    TypeScript: [
      "import { connect } from 'kvorum/client';",
      '',
      `const kv = await connect('${endpoint}');`,
      `const found = await kv${isNamed ? `.keyspace('${keyspace}')` : ''}.get(${text === undefined ? `Buffer.from('${base64}', 'base64')` : JSON.stringify(text)});`,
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
          <pre>{text}</pre>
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
