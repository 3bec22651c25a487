/**
 * AES-GCM encryption in memberlist's format: version, nonce, ciphertext, tag. Version 0 has padding, version 1 has
 * none; this code writes version 1.
 */
import { createCipheriv, createDecipheriv, type KeyObject } from 'node:crypto';
import type { Random } from '../../env/env.js';
import { ONE_ENCRYPTS, OTHER_KEYS, SealError } from './refusal.js';

const VERSION = 1;
const PADDED_VERSION = 0;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const BLOCK_BYTES = 16;

/** Size of the overhead. */
export const ENCRYPTION_BYTES = 1 + NONCE_BYTES + TAG_BYTES;

type GcmName = 'aes-128-gcm' | 'aes-192-gcm' | 'aes-256-gcm';
const CIPHERS: ReadonlyMap<number | undefined, GcmName> = new Map([
  [16, 'aes-128-gcm'],
  [24, 'aes-192-gcm'],
  [32, 'aes-256-gcm'],
]);

function cipherOf(key: KeyObject): GcmName {
  return CIPHERS.get(key.symmetricKeySize) ?? 'aes-256-gcm';
}

/** The parts of the payload, to be sent one after the other. The reader needs the same `context`. */
export function encrypt(plain: Uint8Array, key: KeyObject, context: Uint8Array, random: Random): readonly Uint8Array[] {
  const nonce = random.bytes(NONCE_BYTES);
  const cipher = createCipheriv(cipherOf(key), key, nonce, { authTagLength: TAG_BYTES });
  cipher.setAAD(context);
  const secret = cipher.update(plain);
  return [Uint8Array.of(VERSION), nonce, secret, cipher.final(), cipher.getAuthTag()];
}

/** Decrypts with any of the keys and the same context. Throws {@link SealError}. */
export function decrypt(payload: Uint8Array, keys: readonly KeyObject[], context: Uint8Array): Uint8Array {
  const version = payload[0];
  if (payload.length < ENCRYPTION_BYTES || (version !== VERSION && version !== PADDED_VERSION)) {
    throw new SealError('undecryptable', ONE_ENCRYPTS);
  }
  for (const key of keys) {
    const plain = tryDecrypt(payload, key, context);
    if (plain !== undefined) return version === VERSION ? plain : withoutPadding(plain);
  }
  throw new SealError('undecryptable', OTHER_KEYS);
}

function tryDecrypt(payload: Uint8Array, key: KeyObject, context: Uint8Array): Uint8Array | undefined {
  const nonce = payload.subarray(1, 1 + NONCE_BYTES);
  const decipher = createDecipheriv(cipherOf(key), key, nonce, { authTagLength: TAG_BYTES });
  decipher.setAAD(context);
  decipher.setAuthTag(payload.subarray(-TAG_BYTES));
  const plain = decipher.update(payload.subarray(1 + NONCE_BYTES, -TAG_BYTES));
  try {
    // With GCM, this returns no data, but checks the tag.
    decipher.final();
    return plain;
  } catch {
    return undefined;
  }
}

/** The last byte is the length of the padding. */
function withoutPadding(plain: Uint8Array): Uint8Array {
  const added = plain.at(-1) ?? 0;
  if (added === 0 || added > BLOCK_BYTES || added > plain.length) {
    throw new SealError(
      'undecryptable',
      'the message could not be decrypted; if this repeats, compare the keys of the nodes: kvorum gossip-keys list',
    );
  }
  return plain.subarray(0, -added);
}
