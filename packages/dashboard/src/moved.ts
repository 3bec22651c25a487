/**
 * Tells the page of another node why it was opened. The address carries only a node's id and one of three words, so a
 * link cannot put its own text on the page.
 */
import { act, isDone } from './action.js';
import type { Cluster } from './cluster.js';
import { hashWithLoad } from './demo-load.js';

/** By the first word of the title of their action. */
const ends = Object.entries({ Stop: '-stopped', Kill: '-killed', Remove: '-removed' });

/** The fragment with which the page continues at another node. */
export function hashOfMove(cluster: Cluster | undefined, { hash, host } = location): string {
  const own = cluster?.members.find(({ clientAddress }) => clientAddress === host.replace(/^localhost:/, '127.0.0.1:'));
  const [, end = ''] = ends.find(([label]) => isDone(`${label} node ${own?.nodeId}`)) ?? [];
  return hashWithLoad(`${hash || '#'}${hash.includes('?') ? '&' : '?'}moved=${own?.nodeId ?? ''}${end}`);
}

const [suffix, from, how] = /[?&]moved=(\d{0,9})(?:-(stopped|killed|removed))?$/.exec(location.hash) ?? [];
if (suffix !== undefined) {
  history.replaceState(undefined, '', location.href.slice(0, -suffix.length).replace(/#$/, ''));
  const why = `${from ? `Node ${from}` : 'The previous address'} ${how ? `was ${how}` : 'did not answer'}`;
  void act({ title: 'Move', run: async () => `${why}, so this page has moved from there to ${location.host}.` });
}
