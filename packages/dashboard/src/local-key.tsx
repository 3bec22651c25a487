/** One key as the page's node has it, which needs no quorum. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { KeyProps } from './edited-key.js';
import { Coloured } from './json.js';
import { hexDump, textOf } from './key.js';
import { nameOf } from './key-view.js';
import { messageOf, request } from './request.js';

export function LocalKey({ path, revision }: KeyProps): JSX.Element {
  const [shown, show] = useState<{ readonly text?: string; readonly problem?: string }>({});
  useEffect(() => {
    request(`${path}?serializable`)
      .then(async (response) => new Uint8Array(await response.arrayBuffer()))
      .then(
        (bytes) => show({ text: textOf(bytes) ?? hexDump(bytes) }),
        (error: unknown) => show({ problem: messageOf(error) }),
      );
  }, [revision]);
  return (
    <section class="panel key">
      <h2>{nameOf(path)}</h2>
      <p class="degraded">{shown.problem ?? 'This node’s copy: it may be out of date.'}</p>
      {shown.text !== undefined && (
        <pre tabIndex={0}>
          <Coloured text={shown.text} />
        </pre>
      )}
    </section>
  );
}
