/** Waits for the reader of a long response. */
import type { Exchange } from './exchange.js';

/** Time for a reader to take a piece for which its user has no memory left. */
const UNCOUNTED_MS_MAX = 100;

/**
 * Resolves when the socket accepts more data, or is closed.
 * @param isCounted false for a response of which a node has only a few, or that is counted as a whole
 */
export function drained(exchange: Exchange, isCounted = true): Promise<void> {
  const { clock, response, transfers } = exchange;
  const taken = isCounted ? transfers?.takeAnswer(exchange, response.writableLength, false) : undefined;
  const timer = typeof taken === 'object' ? clock.setTimer(UNCOUNTED_MS_MAX, () => response.destroy()) : undefined;
  return new Promise((resolve) => {
    const settle = () => {
      response.off('drain', settle);
      response.off('close', settle);
      if (typeof taken === 'function') taken();
      timer?.cancel();
      resolve();
    };
    response.on('drain', settle);
    response.on('close', settle);
    if (response.destroyed) settle();
  });
}
