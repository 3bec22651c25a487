/**
 * Loaded into a node with `--import`: the process sends itself SIGKILL in the step of a large delete that `KILL_WHILE`
 * names. A signal from outside would hit such a step only by luck.
 */
import { StateMachine } from '../../../packages/core/dist/kv/state-machine.js';

const step = process.env.KILL_WHILE;
const { prototype } = StateMachine;
const { applyMore, takeFlushBatch } = Object.getOwnPropertyDescriptors(prototype);
const kill = () => process.kill(process.pid, 'SIGKILL');
const deleting = new Set();

prototype.applyMore = function () {
  const { keyCount } = this;
  const result = applyMore.value.call(this);
  if (this.keyCount < keyCount) deleting.add(this);
  if (deleting.has(this) && step === 'applying') kill();
  return result;
};

prototype.takeFlushBatch = function () {
  const batch = takeFlushBatch.value.call(this);
  return deleting.has(this) ? { ...batch, records: () => killAtLastRecord(batch) } : batch;
};

function* killAtLastRecord(batch) {
  let left = batch.recordCount;
  for (const row of batch.records()) {
    left -= 1;
    if (left === 0 && step === 'gathering') kill();
    // lmdb reads this field when it queues the record. Its thread writes the earlier ones meanwhile.
    if (left === 0) Object.defineProperty(row.record, 'buffer', { get: kill });
    yield row;
  }
}
