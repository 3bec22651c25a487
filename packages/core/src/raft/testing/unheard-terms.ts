/**
 * The one known reason for which a group does not agree after its faults. Without `preVote`, a node that has missed a
 * change of membership can raise the term for ever. And as in etcd, nodes then silently ignore a candidate of an older
 * term, and without `checkQuorum` also a leader: their own next vote request is meant to tell the new term. But a node
 * sends none if its configuration has no vote for itself, or none for that sender. The server always uses `preVote`.
 */
import type { RaftConfig } from '../config.js';
import { type Message, newMessage } from '../message.js';
import type { RawNode } from '../raw-node.js';

/** The answers with which such nodes would tell their term under `preVote`. Empty if the reason does not apply. */
export function unheardTerms(nodes: readonly RawNode[], options: Partial<RaftConfig> = {}): Message[] {
  if (options.preVote !== false) return [];
  const isIgnored = (sender: RawNode, { id, term }: RawNode): boolean => {
    if (term <= sender.term) return false;
    if (sender.isLeader) return options.checkQuorum === false && sender.isMember(id);
    return sender.role === 'candidate' && sender.isVoter(id);
  };
  return nodes.flatMap((sender) => {
    const type = sender.isLeader ? 'MsgAppResp' : 'MsgPreVoteResp';
    return nodes
      .filter((node) => isIgnored(sender, node) && !(node.isVoter(node.id) && node.isVoter(sender.id)))
      .map(({ id, term }) => ({ ...newMessage(type, sender.id, id), term, reject: !sender.isLeader }));
  });
}
