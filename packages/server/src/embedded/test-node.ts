/** The package `kvorum/testing`: a real node in memory for the tests of applications, whose time the test moves. */
import type { ClientOptions, Duration, Kv } from '@kvorum/client';
import type { KeyspaceService } from '../membership/keyspace-service.js';
import { openTestNode } from './stepped-node.js';

/** A `Kv` whose time stands still between calls of `advance`. */
export interface TestNode extends Kv {
  /** As on a node from `startNode`. These calls need no `advance`, and take none of the node's time. */
  readonly cluster: { readonly keyspaces: Pick<KeyspaceService, 'create' | 'drop' | 'list'> };
  /**
   * Moves the time of all keyspaces forward. Resolves when everything that was due has happened, in order: keys have
   * expired, waits have ended, and workers have run their jobs as far as these wait only for this node. Held locks and
   * kept leases stay. `advance(0)` only waits for that work.
   */
  advance(duration: Duration, options?: AdvanceOptions): Promise<void>;
}

/** The options of a test node's `advance`. */
export interface AdvanceOptions {
  /**
   * For jobs of `work` that await real I/O or timers: waits until none is running, before each step of the clock and at
   * the end. The duration limits each such wait in real time; true means 4 s. After it, `advance` rejects with TIMEOUT.
   */
  readonly waitForJobs?: boolean | Duration | undefined;
}

/**
 * Starts an empty node in memory. It opens no port and no file, and does not keep the process alive.
 * @example
 * await using kv = await testNode();
 * await kv.set('code', '1234', { ttl: '1m' });
 * await kv.advance('2m');
 * assert.equal(await kv.get('code'), undefined);
 */
export async function testNode(options: Pick<ClientOptions, 'strictJson' | 'spans'> = {}): Promise<TestNode> {
  return (await openTestNode(options, 'off')).node;
}
