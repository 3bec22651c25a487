import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { createRuntime } from '../base/runtime.js';
import { ManualClock } from '../base/testing/manual-clock.js';
import { bytesCodec } from '../grpc/codec.js';
import { Status } from '../grpc/status.js';
import { GrpcClient } from './grpc-client.js';
import type { Connector } from './options.js';

const say = { path: '/echo.Echo/Say', request: bytesCodec, response: bytesCodec };
const EMPTY = new Uint8Array(0);

for (const lookupWaitMs of [0, 300])
  test(`the time to connect starts after the lookup; lookupWaitMs ${lookupWaitMs}`, async () => {
    const clock = new ManualClock();
    const lookups: ((isRunning: boolean) => void)[] = [];
    const connect: Connector['connect'] = (_signal, _onReached, onLookup = () => undefined) => {
      lookups.push(onLookup);
      onLookup(true);
      return new Promise(() => undefined);
    };
    const connector = { authority: 'there:1', scheme: 'http', connect } as const;
    const client = new GrpcClient({ runtime: createRuntime(clock), connector }, { lookupWaitMs });
    const errors: string[] = [];
    const call = (): void =>
      void client.unary(say, EMPTY).catch(({ code, message }) => errors.push(`${code} ${message}`));
    const errorsAfter = async (ms: number): Promise<string[]> => {
      clock.advance(ms);
      await turn();
      return errors.splice(0);
    };
    const inLookup = 'timed out during the DNS lookup for there:1; check the name servers';
    call();
    assert.deepEqual(await errorsAfter(200), []);
    assert.deepEqual(await errorsAfter(5_000), lookupWaitMs === 0 ? [] : [`${Status.UNAVAILABLE} ${inLookup}`]);
    assert.deepEqual([lookups.length, client.lookupProblem], [1, inLookup]);
    lookups[0]?.(false);
    call();
    assert.deepEqual(await errorsAfter(900), []);
    assert.match((await errorsAfter(200)).join(), /timed out after 1000 ms/);
    client.connect();
    assert.match(client.lookupProblem ?? '', /; the attempt before failed: timed out after 1000 ms$/);
  });
