/**
 * The one known reason for which a group does not agree after its faults. With neither `preVote` nor `checkQuorum`, a
 * node silently ignores a leader of an older term, as in etcd: its own next vote request is meant to tell that leader.
 * But a node sends none if its configuration has no vote for itself, or none for that leader. The server has both options.
 */
import type { RaftConfig } from '../config.js';
import { type Message, newMessage } from '../message.js';
import type { RawNode } from '../raw-node.js';

/** The answers that such nodes would give their leader with one of the options. Empty if the reason does not apply. */
export function unheardTerms(nodes: readonly RawNode[], options: Partial<RaftConfig> = {}): Message[] {
  if (options.preVote !== false || options.checkQuorum !== false) return [];
  return nodes
    .filter(({ isLeader }) => isLeader)
    .flatMap((leader) =>
      nodes
        .filter((node) => leader.isMember(node.id) && node.term > leader.term)
        .filter((node) => !node.isVoter(node.id) || !node.isVoter(leader.id))
        .map(({ id, term }) => ({ ...newMessage('MsgAppResp', leader.id, id), term })),
    );
}
