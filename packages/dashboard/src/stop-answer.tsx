/** What `kvorum can-stop` says about a node, kept up to date while a dialog shows it. */
import type { StopAnswer } from '@kvorum/server/internal/membership/cluster-service.js';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { messageOf, requestJson } from './request.js';

const EVERY_MS = 1_000;

/** Undefined until the first answer. Without `nodeId`, it asks nothing. A failed request counts as a no. */
export function useStopAnswer(nodeId: number | undefined): StopAnswer | undefined {
  const [answer, setAnswer] = useState<StopAnswer>();
  useEffect(() => {
    if (nodeId === undefined) return undefined;
    let isShown = true;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const ask = async (): Promise<void> => {
      const next = await requestJson<StopAnswer>(`/cluster/can-stop?nodes=${nodeId}`).catch((error: unknown) => {
        const summary = `It is not known whether node ${nodeId} can stop: ${messageOf(error)}`;
        return { canStop: false, nodes: [nodeId], summary, obstacles: [] };
      });
      if (!isShown) return;
      setAnswer(next);
      timer = setTimeout(() => void ask(), EVERY_MS);
    };
    void ask();
    return () => {
      isShown = false;
      clearTimeout(timer);
    };
  }, [nodeId]);
  return answer;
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
