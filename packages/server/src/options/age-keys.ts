/**
 * Checks keys of age without loading its library, whose errors quote the key. No text from here does: a value that is
 * not a public key may be a secret one with a typing error.
 */
const ALPHABET = 'qpzry9x8gf2tvdw0s3jn54khce6mua7l';
const GENERATOR = [0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3];
/** X25519, and the post-quantum kind of `age-keygen -pq`. */
const RECIPIENT = /^age(?:1[^1]{58}|1pq1[^1]{1952})$/;
const IDENTITY = /^AGE-SECRET-KEY-(?:PQ-)?1[\dA-Z]{58}$/;

/** Why backups cannot be encrypted for this, as the end of a sentence about it. Undefined if they can. */
export function recipientProblem(text: string): string | undefined {
  if (RECIPIENT.test(text) && hasChecksum(text)) return undefined;
  if (/AGE-(?:SECRET-KEY|PLUGIN)-/i.test(text))
    return 'is a secret key, which must not be given here; give its public key, which "age-keygen -y FILE" prints';
  if (/^age1[^1]*$|^age1pq1/.test(text))
    return 'is not a complete and correct public key of age; copy it again from "age-keygen -y FILE"';
  return 'is not a public key of age, such as "age-keygen -y FILE" prints (age1…); file names, SSH keys and keys of plugins do not work';
}

/** The same for one of several keys that are used together. age refuses to mix the two kinds. */
export function problemAmong(text: string, all: readonly string[]): string | undefined {
  const isPostQuantum = (key: string): boolean => key.startsWith('age1pq1');
  const isMixed = !isPostQuantum(text) && all.some(isPostQuantum);
  const mixed =
    'is no post-quantum key, so it would undo the protection of the one that is; give keys of only one kind';
  return recipientProblem(text) ?? (isMixed ? mixed : undefined);
}

/** Whether this is a secret key as `age-keygen` writes it. */
export function isIdentity(text: string): boolean {
  return IDENTITY.test(text) && hasChecksum(text.toLowerCase());
}

/** Bech32 (BIP 173), in lower case. */
function hasChecksum(text: string): boolean {
  const separator = text.lastIndexOf('1');
  const prefix = [...Buffer.from(text.slice(0, separator))];
  const data = Array.from(text.slice(separator + 1), (letter) => ALPHABET.indexOf(letter));
  let sum = 1;
  for (const value of [...prefix.map((code) => code >> 5), 0, ...prefix.map((code) => code & 31), ...data]) {
    const top = sum >> 25;
    sum = GENERATOR.reduce((all, term, bit) => ((top >> bit) & 1 ? all ^ term : all), ((sum & 0x1ffffff) << 5) ^ value);
  }
  return sum === 1 && !data.includes(-1);
}
