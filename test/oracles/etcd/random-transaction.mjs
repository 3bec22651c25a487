// Random transactions for the state machine. There are few keys, and operands are close to real values, so that every
// result of a comparison is frequent.

export const KEYS = ['a', 'aa', 'b', 'b\0', 'c', 'd', 'e', '\xff'];
export const LEASES = [5n, 6n];
const NO_LEASE = 7n;
const VALUES = ['', 'x', 'xy', 'y', '\0', '\xff'];
const RANGE_ENDS = ['b', 'c', 'e', '\xff', '\0'];
const RESULTS = ['equal', 'greater', 'less', 'notEqual'];

const bytes = (text) => Buffer.from(text, 'latin1');

/** @param revision the current one */
export function randomTransaction(chance, revision, depth = 3) {
  const { below, pick, isHit } = chance;
  const times = (count, make) => Array.from({ length: count }, make);
  const keyOrRange = (share) => {
    const isRange = isHit(share);
    const key = isRange && isHit(0.2) ? '\0' : pick(KEYS);
    return { key: bytes(key), rangeEnd: isRange ? bytes(pick(RANGE_ENDS)) : undefined };
  };
  const operands = {
    version: () => below(5),
    createRevision: () => (isHit(0.3) ? 0 : Math.max(0, revision - below(20))),
    modRevision: () => (isHit(0.3) ? 0 : Math.max(0, revision - below(8))),
    value: () => bytes(pick(VALUES)),
    lease: () => pick([0n, ...LEASES]),
  };
  const compare = () => {
    const target = pick(Object.keys(operands));
    return { target, result: pick(RESULTS), ...keyOrRange(0.4), operand: operands[target]() };
  };
  const put = () => {
    const lease = isHit(0.02) ? NO_LEASE : pick([0n, 0n, ...LEASES]);
    return { kind: 'put', key: bytes(pick(KEYS)), value: bytes(pick(VALUES)), lease, ttlMs: undefined };
  };
  const operation = () => {
    const roll = below(10);
    if (roll < 3) return { kind: 'get', ...keyOrRange(0.6) };
    if (roll < 7) return put();
    if (roll < 9 || depth === 1) return { kind: 'delete', ...keyOrRange(0.3) };
    return { kind: 'transaction', transaction: randomTransaction(chance, revision, depth - 1) };
  };
  return {
    compares: times(below(3), compare),
    success: times(below(5), operation),
    failure: times(below(4), operation),
  };
}
