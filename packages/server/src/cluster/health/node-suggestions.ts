/** The suggestions that only the nodes themselves can make. One that several nodes share is shown once. Pure. */
import type { NodeAnswer } from './diagnose.js';
import { listed } from './words.js';

export function nodeSuggestions(answers: ReadonlyMap<number, NodeAnswer>): readonly string[] {
  const nodesOf = new Map<string, string[]>();
  for (const [nodeId, answer] of answers) {
    if ('error' in answer) continue;
    for (const text of answer.stats.suggestions ?? []) nodesOf.getOrInsert(text, []).push(String(nodeId));
  }
  return [...nodesOf].map(([text, ids]) => {
    if (ids.length === 1) return `node ${ids[0]}: ${text}`;
    return `${ids.length === answers.size ? 'all nodes' : `nodes ${listed(ids, 'and')}`}: ${text}`;
  });
}
