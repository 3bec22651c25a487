/** One key as the page's node has it, which needs no quorum. */
import type { JSX } from 'preact';
import type { KeyProps } from './edited-key.js';
import { Coloured } from './json.js';
import { hexDump, nameOf, textOf } from './key.js';
import { request } from './request.js';
import { usePolled } from './section.js';

export function LocalKey({ path }: KeyProps): JSX.Element {
  const [text, problem] = usePolled(async () => {
    const bytes = new Uint8Array(await (await request(`${path}?serializable`)).arrayBuffer());
    return textOf(bytes) ?? hexDump(bytes);
  });
  return (
    <section class="panel key">
      <h2>{nameOf(path)}</h2>
      <p class="degraded">{problem ?? 'This node’s copy: it may be out of date.'}</p>
      {text !== undefined && (
        <pre tabIndex={0}>
          <Coloured text={text} />
        </pre>
      )}
    </section>
  );
}
