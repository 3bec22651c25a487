/** The cluster of `dull`, and what its users and its operator do in every phase. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { HttpClient } from '../../lib/http-client.mjs';
import { until } from '../../lib/until.mjs';
import { kvorum } from '../lib/commands.mjs';
import { NameServer } from '../lib/name-server.mjs';
import { NETWORK_HOST } from '../lib/network.mjs';
import { requireBalance } from '../lib/placement.mjs';
import { closeCluster, tokenIn, useTls } from '../lib/rights.mjs';
import { pause } from '../soak/timeouts.mjs';
import { Application } from './application.mjs';
import { electionsSince } from './elections.mjs';
import { SlowLine } from './slow-line.mjs';

export const IDS = [1, 2, 3];
export const KEYSPACE = 'shop';
/** The name of all nodes. The resolver's search list completes it. */
const HOST = 'peers';
/** A shard's log holds its part of a bulk call, but not a whole one. All timeouts are the defaults. */
const SHORT_LOG = ['--wal-segment-bytes', '256KiB', '--log-retain-bytes', '2MiB'];
const STEP_PAUSE_MS = 300;
const HEALTH_PAUSE_MS = 1_000;
const ANSWER_MS = 15_000;
const HEALTHY_MS = 60_000;
/** For this long, a handover may leave its shard without a leader. */
const HANDOVER_MS = 1_000;

export class Site {
  names = new NameServer({ service: `${HOST}.default.svc.cluster.local`, ports: new Map() });
  line = new SlowLine();
  /** Problems are reported under this name. */
  phase = 'set-up';
  places;
  application;
  /** The application's client, in the sharded keyspace. */
  kv;
  #clientOptions;
  #commandFlags;

  constructor(lab) {
    this.lab = lab;
  }

  async start() {
    const { lab } = this;
    await this.names.start(NETWORK_HOST);
    this.places = await lab.places(IDS.length, { inNetwork: true });
    this.names.publish(new Map(IDS.map((id) => [`node-${id}`, this.places[id - 1].host])));
    await this.line.open(lab.root, this.places);
    const hosts = [HOST, ...IDS.map(nameOf), ...this.places.map(({ host }) => host)];
    const { ca, caFile, flags } = await useTls(lab, undefined, hosts);
    for (const id of IDS) {
      const place = this.places[id - 1];
      lab.addNode({ id, place, flags: [...nameFlags(id, place), ...SHORT_LOG, ...flags] });
    }
    assert.ok(await lab.cluster.startMissing(), 'the nodes start');
    await lab.members(IDS, { voters: IDS.length });
    const { token, asRoot } = await closeCluster(lab, {
      keyspace: `${KEYSPACE} --shards 4`,
      grants: [`readwrite --keyspace ${KEYSPACE} --all`],
      flags: ['--ca', caFile],
    });
    const rootToken = tokenIn(await asRoot('token create operator --for root'));
    writeFileSync(join(lab.root, 'token'), rootToken, { mode: 0o600 });
    lab.http.headers = { Authorization: `Bearer ${rootToken}` };
    this.#commandFlags = ['--ca', caFile, '--token-file', join(lab.root, 'token')];
    this.#clientOptions = { token, tls: { ca } };
    await requireBalance(lab);
    this.kv = (await this.connect()).keyspace(KEYSPACE);
    this.application = new Application(this.kv, (text) => this.report(text));
    await this.application.start();
    await this.untilHealthy();
  }

  report(text) {
    this.lab.problems.report(this.phase, text);
  }

  /** Resolves with the result of `work`. A failure is reported, and the scenario goes on. */
  attempt(name, work) {
    return work().catch((error) => this.report(`${name}: ${error.message}`));
  }

  /** A new client, by name. */
  connect() {
    return this.lab.client(undefined, this.#clientOptions, `${HOST}:${this.places[0].ports.client}`);
  }

  /** Types a command as root. */
  type(line, ...more) {
    const words = [...line.split(' '), ...more, ...this.#commandFlags];
    return kvorum(words, { endpoint: this.lab.anyAddress() });
  }

  /** A GET as root. Like `curl`, it opens a new connection. */
  async get(id, path) {
    const http = Object.assign(new HttpClient(), { headers: this.lab.http.headers });
    http.useTls(this.#clientOptions.tls.ca);
    const answer = await http.send(this.lab.node(id).address, { method: 'GET', path, timeoutMs: ANSWER_MS });
    http.close();
    assert.equal(answer.kind, 'answer', `node ${id} does not answer ${path}`);
    return { status: answer.status, text: answer.body.toString() };
  }

  /** The problems that `health` names at this node. Any busy machine can have a slow disk. */
  async problems(id) {
    const { text } = await this.get(id, '/cluster/health');
    const { problems } = JSON.parse(text);
    assert.ok(problems !== undefined, `node ${id} answers ${text}`);
    return problems.filter(({ code }) => code !== 'SLOW_DISK');
  }

  async hasProblem(id, wanted) {
    return (await this.problems(id)).some(({ code }) => code === wanted);
  }

  /**
   * Reports each problem of `health` that is not one of the `trueCodes`, and any advice to recover. `NO_LEADER` is also
   * true during a handover, as when a node takes its shard back. Its votes need a round trip, maybe over the slow line.
   */
  async checkHealth(id, trueCodes = []) {
    const askedMs = Date.now();
    const problems = (await this.attempt('health', () => this.problems(id))) ?? [];
    const lacksLeader = problems.some(({ code }) => code === 'NO_LEADER');
    const elections = lacksLeader ? electionsSince(this.lab, askedMs - HANDOVER_MS) : [];
    const isHandover = elections.length > 0 && elections.every((election) => election.isHandover);
    const allowed = isHandover ? [...trueCodes, 'NO_LEADER'] : trueCodes;
    const wrong = problems.filter(({ code, message }) => !allowed.includes(code) || /kvorum recover/.test(message));
    const detail = lacksLeader ? `; recent elections: ${JSON.stringify(elections)}` : '';
    if (wrong.length > 0) this.report(`health at node ${id}: ${describe(wrong)}${detail}`);
  }

  async untilHealthy(trueCodes = []) {
    let left;
    await until(HEALTHY_MS, async () => {
      const problems = await Promise.all(IDS.map((id) => this.problems(id)));
      left = problems.flat().filter(({ code }) => !trueCodes.includes(code));
      return left.length === 0 || sleep(HEALTH_PAUSE_MS);
    });
    assert.ok(left.length === 0, `not healthy after ${HEALTHY_MS} ms: ${describe(left)}`);
  }

  /** During `work`, the application makes steps, and the nodes are asked for `health` in turn. */
  async inUse(work, { trueCodes, asked = IDS } = {}) {
    const end = new AbortController();
    const repeat = async (pauseMs, action) => {
      for (let turn = 0; !end.signal.aborted && !this.lab.signal.aborted; turn += 1) {
        await action(turn);
        await pause(pauseMs, end.signal);
      }
    };
    const loops = [
      repeat(STEP_PAUSE_MS, () => this.attempt('a step', () => this.application.step())),
      repeat(HEALTH_PAUSE_MS, (turn) => this.checkHealth(asked[turn % asked.length], trueCodes)),
    ];
    try {
      return await work();
    } finally {
      end.abort();
      await Promise.all(loops);
      await this.attempt('the application', () => this.application.check());
    }
  }

  async close() {
    await this.application?.stop();
    await this.line.close();
    await this.names.close();
  }
}

function nameOf(id) {
  return `node-${id}.${HOST}`;
}

function nameFlags(id, { ports }) {
  const advertise = (kind) => [`--advertise-${kind}-address`, `${nameOf(id)}:${ports[kind]}`];
  return ['--join', `dns://${HOST}`, '--bootstrap-expect', '3', ...advertise('client'), ...advertise('peer')];
}

function describe(problems) {
  return problems.map(({ code, message }) => `${code} (${message})`).join(', ');
}
