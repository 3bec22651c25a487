/** Gossip keys from a node's configuration: the option `gossipKeys`, or a file. Reads only. */
import { systemWords } from '@kvorum/protocol';
import type { Disk } from '../../env/disk.js';
import { DiskError } from '../../env/disk.js';
import { decodeText } from '../../env/decode-text.js';
import type { ResolvedNodeOptions } from '../../options/node-options.js';
import { type OptionProblem, optionProblem } from '../../options/option-error.js';
import { GossipKeyError, KeyRing } from '../../transport/gossip/key-ring.js';

export type GossipKeyOptions = Pick<ResolvedNodeOptions, 'gossipKeys' | 'gossipKeysFile'>;

const WANTED = 'one gossip key per line: 16, 24 or 32 bytes as base64';

/** The option that has the keys of a node. */
export function keySourceOf({ gossipKeysFile }: GossipKeyOptions): 'gossipKeysFile' | 'gossipKeys' {
  return gossipKeysFile === undefined ? 'gossipKeys' : 'gossipKeysFile';
}

/**
 * The keys as configured now; none if gossip is not encrypted. Fails with a {@link GossipKeyError} that names the file,
 * but not its content.
 */
export async function readConfiguredKeys(
  disk: Pick<Disk, 'readFile'>,
  options: GossipKeyOptions,
): Promise<readonly string[]> {
  const { gossipKeys, gossipKeysFile: path } = options;
  if (path === undefined) return new KeyRing(gossipKeys).keys;
  try {
    return keysInText(decodeText(await disk.readFile(path), (problem) => new GossipKeyError(problem)));
  } catch (error) {
    if (error instanceof DiskError) throw new GossipKeyError(`cannot read ${path} (${systemWords(error.code)})`);
    if (error instanceof GossipKeyError) throw new GossipKeyError(`cannot use ${path}: ${error.message}`);
    throw error;
  }
}

/** Turns an error of {@link readConfiguredKeys} into an option problem. */
export function keysProblem({ gossipKeysFile }: GossipKeyOptions, { message }: GossipKeyError): OptionProblem {
  return optionProblem('gossipKeysFile', gossipKeysFile, 'a valid file', message);
}

/**
 * One key per line. A `#` starts a comment. Quotation marks, commas and brackets are ignored, because spreadsheets and
 * the key files of Consul have them. @throws GossipKeyError
 */
export function keysInText(text: string): readonly string[] {
  const words = text.replaceAll(/#.*/g, '').split(/[\s"',;[\]]+/);
  const { keys } = new KeyRing(words.filter((word) => word !== ''));
  if (keys.length === 0) throw new GossipKeyError(`no gossip key found; expected ${WANTED}`);
  return keys;
}
