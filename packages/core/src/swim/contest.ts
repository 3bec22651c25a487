/**
 * Two addresses claim the same name. By memberlist's rules the new one is believed only after the old one has been dead
 * for a while, so a member that restarts at another address would be unreachable until then. Therefore this node asks
 * the old address, on a stream, where no messages get lost. If it answers, it keeps the name; if not, the new address
 * gets it.
 */
import { isSameAddress, type MemberRecord } from './member-list.js';
import type { StreamMessage } from './message.js';
import type { LifeClaim, Question, SwimState } from './swim-state.js';
import { STREAM_PING_PROTOCOL } from './versions.js';

/** Most disputed names at a time. Further claims are ignored. */
export const CONTESTS_MAX = 16;

/** A ping to the old address of a member that has reportedly moved. */
export type Contest = Extract<Question, { readonly type: 'contest' }>;

/** Asks `member` whether it is still at its old address. Old claims are ignored. */
export function contest(
  { options, outputs, own, questions, random }: SwimState,
  member: MemberRecord,
  claim: LifeClaim,
) {
  if (claim.incarnation <= member.incarnation || member.versions.protocolMax < STREAM_PING_PROTOCOL) return;
  const running = [...questions.values()].filter((question) => question.type === 'contest');
  if (running.length >= CONTESTS_MAX || running.some((one) => one.member === member)) return;
  const seqNo = random.uint32();
  const source = { ...own.address, node: own.node };
  const id = outputs.ask(
    member.address,
    { type: 'ping', seqNo, node: member.node, source },
    options.timings.probeIntervalMs,
  );
  questions.set(id, { type: 'contest', member, address: member.address, claim, seqNo });
}

/** The claim to believe: the new one, if nobody has answered for the name at the known address. */
export function settleContest(
  { members }: SwimState,
  { address, claim, member, seqNo }: Contest,
  answer: StreamMessage | undefined,
): LifeClaim | undefined {
  if (answer?.type === 'ack' && answer.seqNo === seqNo) return undefined;
  const isAsBefore = members.get(member.node) === member && isSameAddress(member.address, address);
  return isAsBefore && claim.incarnation > member.incarnation ? claim : undefined;
}
