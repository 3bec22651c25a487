// The codecs of put and get over gRPC, compared with protobufjs, in nanoseconds of CPU. Keys have 8 bytes, values 256.
// `node bench/protocol.mjs`; build first.
import { decodeBatchRequest, encodeBatchRequest } from '../packages/protocol/dist/kvorum/v1/batch.js';
import { encodeGetResponse } from '../packages/protocol/dist/kvorum/v1/read.js';
import { decodeSetRequest, encodeSetRequest } from '../packages/protocol/dist/kvorum/v1/write.js';
import { schema } from '../packages/protocol/dist/testing/schema.js';
import { median } from '../test/lib/percentile.mjs';
import { microsOfRounds } from './lib/cpu.mjs';
import { figure } from './lib/report.mjs';

const OPERATIONS = 500_000;
const BATCH = 100;
const ROUNDS = 5;

const [SetRequest, GetResponse, BatchRequest] = ['SetRequest', 'GetResponse', 'BatchRequest'].map((name) =>
  schema.lookupType(`kvorum.v1.${name}`),
);

const key = new Uint8Array(8).fill(0x6b);
const value = new Uint8Array(256).fill(0x76);
const set = { key, value, session: 123_456, sequence: 789, firstUnacknowledged: 780 };
const found = { key, value, createRevision: 1_000, modRevision: 2_000_000, version: 12, revision: 3_000_000 };
const batch = { operations: Array.from({ length: BATCH }, () => ({ set })) };
const setBytes = encodeSetRequest(set);
const batchBytes = encodeBatchRequest(batch);

/** Median nanoseconds per call. */
function cost(call, calls) {
  let kept = 0;
  const run = () => {
    for (let n = 0; n < calls; n += 1) kept += call() === undefined ? 1 : 0;
  };
  run();
  const rounds = microsOfRounds(ROUNDS, run);
  if (kept > 0) throw new Error('a codec gave nothing');
  return (median(rounds) / calls) * 1000;
}

/** Prints a codec's cost and that of protobufjs. */
function compare(name, operations, ours, theirs) {
  const calls = OPERATIONS / operations;
  figure(`${name}, 8 + 256 bytes`, cost(ours, calls) / operations, 'ns', { most: 400 });
  figure(`${name}, protobufjs`, cost(theirs, calls) / operations, 'ns');
}

compare(
  'SetRequest decode',
  1,
  () => decodeSetRequest(setBytes),
  () => SetRequest.decode(setBytes),
);
compare(
  'SetRequest encode',
  1,
  () => encodeSetRequest(set),
  () => SetRequest.encode(set).finish(),
);
compare(
  'GetResponse encode',
  1,
  () => encodeGetResponse(found),
  () => GetResponse.encode(found).finish(),
);
compare(
  'BatchRequest decode, per operation',
  BATCH,
  () => decodeBatchRequest(batchBytes),
  () => BatchRequest.decode(batchBytes),
);
