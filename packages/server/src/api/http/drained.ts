/** Waits for the reader of a long response. */
import type { ClientCall } from '../transfers.js';
import type { Exchange } from './exchange.js';

/**
 * Resolves when the socket accepts more data, or is closed.
 * @param call for which the unsent piece counts. None if a node has only a few such responses, or counts them whole.
 */
export function drained({ response, transfers }: Exchange, call?: ClientCall): Promise<void> {
  const release = call && transfers?.takeAnswer(call, response.writableLength);
  return new Promise((resolve) => {
    const settle = () => {
      response.off('drain', settle);
      response.off('close', settle);
      release?.();
      resolve();
    };
    response.on('drain', settle);
    response.on('close', settle);
    if (response.destroyed) settle();
  });
}
