/** Colours JSON. The text stays as it is, and may be cut off anywhere. */
import type { JSX } from 'preact';

/** More would slow down typing. */
const COLOURED_CHARS_MAX = 20_000;
const tokens = /("(?:[^"\\]|\\.)*(?:"|\\?$))(\s*:)?|-?\d[\d.eE+-]*|true|false|null|[^"\dtfn-]+|./gs;

export function looksLikeJson(text: string): boolean {
  return text.length <= COLOURED_CHARS_MAX && /^\s*(?:\{\s*["}]|\[\s*[[\]{"\dtfn-])/.test(text);
}

export function Coloured({ text }: { readonly text: string }): JSX.Element {
  if (!looksLikeJson(text)) return <>{text}</>;
  const parts = [...text.matchAll(tokens)].map(([token, string, colon], at) => {
    const kind = colon ? 'name' : string ? 'string' : /^(?:-?\d|true|false|null)/.test(token) && 'literal';
    return kind ? (
      <span key={at} class={`json-${kind}`}>
        {token}
      </span>
    ) : (
      token
    );
  });
  return <>{parts}</>;
}
