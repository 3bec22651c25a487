/** Messages and file format of promises (see promise-book.ts): bodies of calls between nodes, and the file PROMISES. */
import { isCount, isHexId, type SealedContent, SealedFileError, seal, unseal } from '../../storage/sealed-file.js';
import { badBody, decodeBody, encodeBody } from '../calls/peer-calls.js';
import type { PromiseBook } from './promise-book.js';

/** A node asks whether a candidate exists, before it promises itself to it. */
export const PRESENCE_CALL = 'candidate';
/** A node tells the coordinator about its promise. */
export const PROMISE_CALL = 'promise';
/** A node asks for the release of its promise. */
export const RELEASE_CALL = 'release';

/** Nodes are named by their incarnations. */
export interface PromiseMessage {
  readonly to: string;
  readonly from: string;
  readonly number: number;
  readonly clusterName: string;
  /** Both must wait for the same number of nodes. */
  readonly expected: number;
}

export function encodePromise(message: PromiseMessage): Uint8Array {
  return encodeBody(message);
}

/** @throws PeerCallError */
export function decodePromise(body: Uint8Array): PromiseMessage {
  const { to, from, number, clusterName, expected } = decodeBody(body);
  const isWhole = isHexId(to) && isHexId(from) && isCount(number, 1) && isCount(expected, 1);
  if (!isWhole || typeof clusterName !== 'string') throw badBody('invalid field');
  return { to, from, number, clusterName, expected };
}

const FORMAT = 1;
const FILE_NAME = 'PROMISES';

/** @param owner incarnation of the data directory */
export function encodeBook(owner: string, { number, holder, returned }: PromiseBook): Uint8Array {
  return seal({ format: FORMAT, owner, number, holder, returned: Object.fromEntries(returned) });
}

/** @throws SealedFileError */
export function decodeBook(owner: string, bytes: Uint8Array): PromiseBook {
  const { format, owner: writtenBy, number, holder, returned } = unseal(FILE_NAME, bytes);
  const isOwn = format === FORMAT && writtenBy === owner;
  if (!isOwn || !isCount(number, 0) || !(holder === undefined || isHexId(holder))) throw damaged();
  if (typeof returned !== 'object' || returned === null) throw damaged();
  return { number, holder, returned: new Map(Object.entries(returned).map(readReturned)) };
}

function readReturned([node, number]: readonly [string, SealedContent[string]]): readonly [string, number] {
  if (!isHexId(node) || !isCount(number, 1)) throw damaged();
  return [node, number];
}

function damaged(): SealedFileError {
  return new SealedFileError(FILE_NAME, 'has an invalid field');
}
