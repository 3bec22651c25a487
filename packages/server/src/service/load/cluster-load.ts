/** Adds up the busiest callers, prefixes or keys of all nodes, as far as a user may see them. */
import { Buffer, isUtf8 } from 'node:buffer';
import { keyAfter, prefixEnd } from '@kvorum/protocol';
import type { ClusterParts } from '../../cluster/cluster-parts.js';
import { viewOf } from '../../cluster/cluster-view.js';
import { whyNoAnswer } from '../../cluster/health/fetch-stats.js';
import { loadCall, type NodeLoad } from '../../membership/calls/call-table.js';
import { type AnswerCall, answerCall } from '../../membership/calls/peer-calls.js';
import type {
  CallerName,
  KeysName,
  LoadFigures,
  LoadReport,
  LoadTable,
  NotCounted,
} from '../../membership/load-report.js';
import { type Caller, userOf } from '../../rights/caller.js';
import { noCredentials } from '../../rights/denials.js';
import type { RightsStore } from '../../rights/rights-store.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import type { Authorizer } from '../authorizer.js';
import { addCounts, addNamed, busiestFirst, type Counts, noCounts } from './counters.js';
import type { LoadMeter } from './load-meter.js';
import { choosePrefixes, KEY_BYTES_KEPT, readName } from './prefixes.js';

const SHOWN_ROWS = 10;
/** How long to wait for the other nodes. */
const ANSWER_MS = 3_000;

export interface ClusterLoadDeps {
  readonly meter: LoadMeter;
  readonly parts: ClusterParts;
  readonly rights: Pick<RightsStore, 'local' | 'keyspaceId'>;
  readonly authorizer: Authorizer;
}

export class ClusterLoad {
  readonly #deps: ClusterLoadDeps;
  /** Users who ask at the same time share the answers, because a node answers few calls at a time. */
  readonly #asking = new Map<LoadTable, Promise<readonly (NodeLoad | NotCounted)[]>>();

  constructor(deps: ClusterLoadDeps) {
    this.#deps = deps;
  }

  /** Answers the other nodes. */
  call(): [string, AnswerCall] {
    const { meter, parts } = this.#deps;
    return answerCall(loadCall, ({ clusterId, nodeId, by }) => {
      if (clusterId === parts.self.clusterId && nodeId === parts.self.nodeId) return meter.report(by);
      throw new PeerCallError('OTHER_NODE', 'its address is now used by another node', false);
    });
  }

  async report(by: LoadTable, caller: Caller): Promise<LoadReport> {
    const { authorizer, rights } = this.#deps;
    const answers = await (this.#asking.get(by) ?? this.#askAll(by));
    // Keys need the newest rights. Callers are shown without a quorum, too.
    await authorizer.admit(caller, 'observe', by !== 'caller');
    if (authorizer.isOn && userOf(rights.local(), caller) === undefined) throw noCredentials();
    const total = noCounts();
    const sums = new Map<string, Counts>();
    for (const answer of answers.filter((each) => 'rows' in each)) {
      addCounts(total, answer.total);
      for (const row of answer.rows) addNamed(sums, row.name, row);
    }
    if (by !== 'caller') for (const name of sums.keys()) if (!this.#maySee(caller, by, name)) sums.delete(name);
    const shown = busiestFirst(by === 'prefix' ? choosePrefixes(sums) : sums).slice(0, SHOWN_ROWS);
    const others = shown.reduce((rest, [, counts]) => addCounts(rest, counts, -1), { ...total });
    return {
      by,
      isEstimate: true,
      rows: shown.map(([name, counts]) => ({ ...fieldsOf(by, name), ...figuresOf(counts, total) })),
      others: figuresOf(others, total),
      notCounted: answers.filter((each) => 'reason' in each),
    };
  }

  #askAll(by: LoadTable): Promise<readonly (NodeLoad | NotCounted)[]> {
    const { parts } = this.#deps;
    const { members } = viewOf(parts, parts.registry.local());
    const asking = Promise.all(members.map(({ nodeId }) => this.#ask(nodeId, by))).finally(() =>
      this.#asking.delete(by),
    );
    this.#asking.set(by, asking);
    return asking;
  }

  async #ask(nodeId: number, by: LoadTable): Promise<NodeLoad | NotCounted> {
    const { self, peers } = this.#deps.parts;
    if (nodeId === self.nodeId) return this.#deps.meter.report(by);
    try {
      return await peers.call(nodeId, loadCall, { clusterId: self.clusterId, nodeId, by }, ANSWER_MS);
    } catch (error) {
      return { nodeId, reason: whyNoAnswer(error) };
    }
  }

  #maySee(caller: Caller, by: LoadTable, name: string): boolean {
    const { keyspaceId, keyspace, field, bytes } = keysOf(by, name);
    if (this.#deps.rights.keyspaceId(keyspace) !== keyspaceId) return false;
    const end = field === 'key' ? keyAfter(bytes) : prefixEnd(bytes);
    return this.#deps.authorizer.grantedKeys(caller, 'read', keyspace, { start: bytes, end }) === 'all';
  }
}

function keysOf(by: LoadTable, name: string) {
  const { text, ...where } = readName(name);
  const field = by === 'key' && text.length < KEY_BYTES_KEPT ? 'key' : 'prefix';
  return { ...where, field, bytes: Buffer.from(text, 'latin1') };
}

function fieldsOf(by: LoadTable, name: string): CallerName | KeysName {
  if (by === 'caller') return JSON.parse(name);
  const { keyspace, field, bytes } = keysOf(by, name);
  return isUtf8(bytes)
    ? { keyspace, [field]: bytes.toString() }
    : { keyspace, [`${field}Base64`]: bytes.toString('base64') };
}

function figuresOf({ reads, writes, bytes, refused, work }: Counts, total: Counts): LoadFigures {
  const rounded = (value: number, digits = 2): number => Number(value.toFixed(digits));
  return {
    readsPerS: rounded(reads),
    writesPerS: rounded(writes),
    bytesPerS: rounded(bytes, 0),
    refusedPerS: rounded(refused),
    share: total.work === 0 ? 0 : rounded(work / total.work, 4),
  };
}
