/** One key as the page's node has it, which needs no quorum. */
import type { JSX } from 'preact';
import type { KeyProps } from './edited-key.js';
import { Coloured } from './json.js';
import { hexDump, nameOf, textOf } from './key.js';
import { request, RequestError } from './request.js';
import { usePolled } from './section.js';

export function LocalKey({ path }: KeyProps): JSX.Element {
  const [text, problem] = usePolled(async () => {
    try {
      const bytes = new Uint8Array(await (await request(`${path}?serializable`)).arrayBuffer());
      return textOf(bytes) ?? hexDump(bytes);
    } catch (error) {
      if (error instanceof RequestError && error.code === 'KEY_NOT_FOUND') return null;
      throw error;
    }
  });
  return (
    <section class="panel key">
      <h2>{nameOf(path)}</h2>
      <p class="degraded">{problem ?? 'This node’s copy: it may be out of date.'}</p>
      {text === null && <p class="quiet">It does not have this key.</p>}
      {typeof text === 'string' && (
        <pre tabIndex={0}>
          <Coloured text={text} />
        </pre>
      )}
    </section>
  );
}
