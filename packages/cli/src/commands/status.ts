/** `kvorum status`: shows the state of each endpoint's node. */
import { namesOf } from '@kvorum/server/internal/cluster/health/words.js';
import { isPlaced } from '@kvorum/server/internal/registry/placement.js';
import { Command } from 'commander';
import { type EndpointFailure, noEndpoint } from '../client/answer-error.js';
import { type Endpoint, readEndpoints } from '../client/endpoint.js';
import { defaultShard, fetchStatus, type SeenStatus, showRole } from '../client/node-status.js';
import { IncompleteAnswerError, NoAnswerError } from '../client/request.js';
import { CommandError, wordsOf } from '../command-error.js';
import { formatTable, printJson, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addClientFlags, type ClientFlags } from './client-flags.js';

type Seen =
  | { readonly url: string; readonly status: SeenStatus; readonly raw: unknown }
  | (EndpointFailure & { readonly status: undefined });

const STATUS_TIMEOUT_MS = 5000;

export function statusCommand(terminal: Terminal): Command {
  const command = new Command('status')
    .summary('show the state of the nodes at the given endpoints')
    .description(
      'Asks the node at each endpoint. Exit code 0 if all nodes are ready, 1 if a node is not ready, 7 if no node answers.',
    );
  return addClientFlags(command, 'time limit for each answer (default: 5s)')
    .addHelpText(
      'after',
      '\nExamples:\n  kvorum status\n  kvorum status --endpoint 127.0.0.1:30080 --endpoint 127.0.0.1:30081',
    )
    .action((flags: ClientFlags) => showStatus(terminal, flags));
}

async function showStatus(terminal: Terminal, flags: ClientFlags): Promise<void> {
  const endpoints = readEndpoints(flags, terminal.env);
  const seen = await Promise.all(endpoints.map((endpoint) => ask(endpoint, flags.timeout ?? STATUS_TIMEOUT_MS)));
  const failures = seen.flatMap((each) => (each.status === undefined ? [each] : []));
  if (failures.length === seen.length) throw noEndpoint(failures);
  if (flags.json === true) {
    for (const each of seen) {
      const { url } = each;
      printJson(
        terminal.stdout,
        each.status === undefined ? { endpoint: url, error: each.reason } : { endpoint: url, status: each.raw },
      );
    }
  } else {
    printLines(terminal.stdout, describe(seen));
  }
  const bad = seen.filter(({ status }) => status?.isReady !== true).map(({ url }) => url);
  if (bad.length > 0)
    throw new CommandError('failed', `not ready: ${bad.join(', ')}`, {
      code: 'NOT_READY',
      hint: 'To see the reason: kvorum health',
    });
}

async function ask(endpoint: Endpoint, timeoutMs: number): Promise<Seen> {
  try {
    return { url: endpoint.url, ...(await fetchStatus(endpoint, timeoutMs)) };
  } catch (error) {
    if (error instanceof CommandError && error.exit === 'denied') throw error;
    const reason = wordsOf(error);
    if (error instanceof CommandError && ['TOO_MANY_REQUESTS', 'UNAVAILABLE'].includes(error.code))
      return { url: endpoint.url, status: undefined, reason, error };
    return {
      url: endpoint.url,
      status: undefined,
      reason,
      isForeign: error instanceof CommandError,
      isIncomplete: error instanceof IncompleteAnswerError,
      tls: error instanceof NoAnswerError ? error.tls : undefined,
    };
  }
}

function describe(seen: readonly Seen[]): string[] {
  const rows = seen.map((each) => {
    if (each.status === undefined)
      return [each.url, '-', `${each.isForeign === true ? 'no kvorum node' : 'no answer'}: ${each.reason}`];
    const { nodeId, isReady, state } = each.status;
    const shard = defaultShard(each.status);
    const numbers =
      shard === undefined ? ['-', '-', '-', '-'] : [shard.term, shard.appliedIndex, shard.revision, shard.keys ?? '-'];
    const leader = shard?.leader === undefined || shard.leader === null ? 'none' : `node ${shard.leader}`;
    return [
      each.url,
      `${nodeId}`,
      isReady ? 'ready' : state,
      shard === undefined ? '-' : showRole(shard.role),
      leader,
      ...numbers.map(String),
    ];
  });
  const header = ['ENDPOINT', 'NODE', 'STATE', 'ROLE', 'LEADER', 'TERM', 'APPLIED', 'REVISION', 'KEYS'];
  return [...formatTable(header, rows), ...members(seen), ...placed(seen), ...warnings(seen)];
}

/** Only counts. `kvorum members` has the details, and warnings name missing nodes. */
function members(seen: readonly Seen[]): string[] {
  const all = seen.find(({ status }) => status !== undefined)?.status?.members ?? [];
  if (all.length < 2) return [];
  const count = (kind: string): number => all.filter(({ membership }) => membership === kind).length;
  const [voters, learners, others] = [count('voter'), count('learner'), count('none')];
  const kinds = [counted(voters, 'voter'), counted(learners, 'learner'), others === 0 ? '' : `${others} joining`];
  return ['', `${kinds.filter((text) => text !== '').join(', ')}; for details: kvorum members`];
}

/** One line for each node that holds other keyspaces than `default`. */
function placed(seen: readonly Seen[]): string[] {
  const lines = seen.flatMap(({ status }) => {
    const shards = status?.shards.filter(({ shard }) => isPlaced(shard)) ?? [];
    if (shards.length === 0) return [];
    const names = [...new Set(shards.map(({ keyspace }) => keyspace))].sort().map((name) => ({ name }));
    const led = shards.filter(({ role }) => role === 'leader').length;
    return [`node ${status?.nodeId} also holds ${counted(shards.length, 'shard')} and leads ${led}: ${namesOf(names)}`];
  });
  return lines.length === 0 ? [] : ['', ...lines];
}

function counted(count: number, what: string): string {
  return count === 0 ? '' : `${count} ${what}${count === 1 ? '' : 's'}`;
}

function warnings(seen: readonly Seen[]): string[] {
  const notes = seen.flatMap(({ url, status }) => {
    // A node that has not found its cluster has no id yet.
    const name = status?.nodeId === 0 ? url : `node ${status?.nodeId}`;
    return status?.warnings.map((warning) => `${name}: ${warning}`) ?? [];
  });
  return notes.length === 0 ? [] : ['', ...notes];
}
