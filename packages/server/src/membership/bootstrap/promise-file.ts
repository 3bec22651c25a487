/** The file PROMISES, in which a node keeps its promises (see promise-book.ts). */
import {
  isCount,
  isHexId,
  type JsonObject,
  ChecksummedFileError,
  encodeChecksummed,
  decodeChecksummed,
} from '../../storage/checksummed-file.js';
import type { PromiseBook } from './promise-book.js';

const FORMAT = 1;
const FILE_NAME = 'PROMISES';

/** @param owner incarnation of the data directory */
export function encodeBook(owner: string, { number, holder, returned }: PromiseBook): Uint8Array {
  return encodeChecksummed({ format: FORMAT, owner, number, holder, returned: Object.fromEntries(returned) });
}

/** @throws ChecksummedFileError */
export function decodeBook(owner: string, bytes: Uint8Array): PromiseBook {
  const { format, owner: writtenBy, number, holder, returned } = decodeChecksummed(FILE_NAME, bytes);
  const isOwn = format === FORMAT && writtenBy === owner;
  if (!isOwn || !isCount(number, 0) || !(holder === undefined || isHexId(holder))) throw damaged();
  if (typeof returned !== 'object' || returned === null) throw damaged();
  return { number, holder, returned: new Map(Object.entries(returned).map(readReturned)) };
}

function readReturned([node, number]: readonly [string, JsonObject[string]]): readonly [string, number] {
  if (!isHexId(node) || !isCount(number, 1)) throw damaged();
  return [node, number];
}

function damaged(): ChecksummedFileError {
  return new ChecksummedFileError(FILE_NAME, 'has an invalid field');
}
