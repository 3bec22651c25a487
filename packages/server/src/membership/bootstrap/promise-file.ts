/** The file PROMISES, in which a node keeps its promises (see promise-book.ts). */
import { isCount, isHexId, type SealedContent, SealedFileError, seal, unseal } from '../../storage/sealed-file.js';
import type { PromiseBook } from './promise-book.js';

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
