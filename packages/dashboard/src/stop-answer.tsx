/** What `kvorum can-stop` says about a node, kept up to date while a dialog shows it. */
import type { StopAnswer } from '@kvorum/server/internal/membership/cluster-service.js';
import type { JSX } from 'preact';
import { messageOf, requestJson } from './request.js';
import { usePolled } from './section.js';

const EVERY_MS = 1_000;
/** The node waits up to 6 s for the others. */
const ANSWER_MS = 8_000;

/** Undefined until the first answer. Without `nodeId`, it asks nothing. A failed request counts as a no. */
export function useStopAnswer(nodeId: number | undefined): StopAnswer | undefined {
  const ask = async (): Promise<StopAnswer | undefined> => {
    if (nodeId === undefined) return undefined;
    const signal = AbortSignal.timeout(ANSWER_MS);
    return requestJson<StopAnswer>(`/cluster/can-stop?nodes=${nodeId}`, { signal }).catch((error: unknown) => {
      const summary = `It is not known whether node ${nodeId} can stop: ${messageOf(error)}`;
      return { canStop: false, nodes: [nodeId], summary, obstacles: [] };
    });
  };
  return usePolled(ask, nodeId, EVERY_MS)[0];
}

export function StopAdvice({ answer }: { readonly answer: StopAnswer | undefined }): JSX.Element {
  return (
    <div role="status">
      <p class={answer?.canStop === false ? 'danger' : ''}>{answer?.summary ?? 'Asking the nodes …'}</p>
      {answer?.canStop === false && (
        <ul>
          {answer.obstacles.map(({ message }) => (
            <li key={message}>{message}</li>
          ))}
        </ul>
      )}
    </div>
  );
}
