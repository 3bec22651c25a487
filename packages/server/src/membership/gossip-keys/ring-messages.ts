/** Messages between nodes about their gossip keys, as JSON. Keys are sent only encrypted, or over mutual TLS. */
import { isObject, type SealedContent } from '../../storage/sealed-file.js';
import { badBody, decodeBody } from '../calls/peer-calls.js';
import { isFingerprints, type RingView, ringIn, ringViewIn, type SharedRing } from './shared-ring.js';

/** Asks a node for its ring. */
export const RING_CALL = 'gossipRing';
/** Tells a node to ask another one for its ring now. */
export const TAKE_RING_CALL = 'takeGossipRing';

/** The body of {@link RING_CALL}. Without `question`, the answer has only fingerprints. */
export interface RingQuestion {
  /** Random, for this call only. */
  readonly question?: string | undefined;
  /** Fingerprints of the caller's keys. */
  readonly holds?: readonly string[] | undefined;
}

/** What a node reports about its keys. */
export interface RingState extends RingView {
  /** Fingerprints of keys that it only uses to decrypt, because its options have them. */
  readonly extras: readonly string[];
}

export interface RingAnswer extends RingState {
  /** The ring, encrypted with the key in use, if the caller has that. */
  readonly sealed?: string | undefined;
  /** The ring in clear, over mutual TLS. */
  readonly ring?: SharedRing | undefined;
}

const QUESTION = /^[0-9a-f]{32}$/;

/** @throws PeerCallError */
export function decodeRingQuestion(bytes: Uint8Array): RingQuestion {
  const { question, holds } = decodeBody(bytes);
  if (question === undefined) return {};
  if (typeof question !== 'string' || !QUESTION.test(question)) throw badBody('question');
  if (!isFingerprints(holds)) throw badBody('holds');
  return { question, holds };
}

/** @throws PeerCallError */
export function decodeRingAnswer(bytes: Uint8Array): RingAnswer {
  const body = decodeBody(bytes);
  const { sealed, ring } = body;
  return {
    ...stateIn(body),
    sealed: typeof sealed === 'string' ? sealed : undefined,
    ring: isObject(ring) ? ringIn(ring) : undefined,
  };
}

function stateIn(body: SealedContent): RingState {
  const view = ringViewIn(body);
  const { extras } = body;
  if (view === undefined) throw badBody('keys');
  if (!isFingerprints(extras)) throw badBody('extras');
  return { ...view, extras };
}
