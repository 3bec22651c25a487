/** `kvorum members`: lists the members, and sets the number of voters. */
import { voterChoices } from '@kvorum/server/options/voters.js';
import { Command, Option } from 'commander';
import { changeCluster, fetchMembers, type SeenCluster, type SeenMember } from '../client/cluster.js';
import { formatTable, printJson, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addClientFlags, type ClientFlags } from './client-flags.js';

interface MembersFlags extends ClientFlags {
  readonly voters?: string;
}

const EXAMPLES = `
Examples:
  kvorum members
  kvorum members --voters 5
  kvorum members --json | jq '.members[] | select(.membership == "learner") | .nodeId'`;

export function membersCommand(terminal: Terminal): Command {
  const command = new Command('members')
    .summary('list the members of the cluster')
    .description(
      'Lists all nodes with their roles, and the round trips between them if one takes 10 ms or more. The cluster keeps an odd number of voters. All other nodes are learners: they serve reads and writes too, and replace voters that fail, unless they are pinned as learners.',
    )
    .addOption(
      new Option(
        '--voters <n>',
        'set the number of voters, which with auto rises with the replicas of keyspaces; the change runs in the background',
      ).choices(voterChoices.map(String)),
    );
  return addClientFlags(command, 'time limit for the answer (default: 5s)')
    .addHelpText('after', EXAMPLES)
    .action(async (flags: MembersFlags) => {
      const { voters, json } = flags;
      if (voters !== undefined) await changeCluster(terminal, flags, 'wanted-voters', { voters });
      const { shown, raw } = await fetchMembers(terminal, flags);
      if (json === true) {
        printJson(terminal.stdout, raw);
        return;
      }
      printLines(terminal.stdout, describeMembers(shown));
      if (voters !== undefined && countVoters(shown) !== Number(voters)) printLines(terminal.stdout, ['', NOTED]);
    });
}

const NOTED =
  'The cluster adjusts the number of voters in the background, if enough nodes are running. To see the progress: kvorum members';

const header = ['NODE', 'ROLE', 'STATE', 'PEER', 'CLIENT', 'ZONE', 'VERSION'];

function countVoters({ members }: SeenCluster): number {
  return members.filter(({ membership }) => membership === 'voter').length;
}

function describeMembers(cluster: SeenCluster): readonly string[] {
  const { name, wantedVoters, members, removed } = cluster;
  const voters = countVoters(cluster);
  const voterCounts =
    voters > wantedVoters ? `${voters} voters, target ${wantedVoters}` : `${voters} of ${wantedVoters} voters`;
  const rows = members.map((member) =>
    [
      String(member.nodeId),
      roleOf(member),
      stateOf(member),
      member.peerAddress,
      member.clientAddress,
      member.zone,
      member.version,
    ].map((text) => (text === '' ? '-' : text)),
  );
  const gone = removed.map(({ nodeId, why }) => `${nodeId} (${reasons[why] ?? why})`);
  return [
    `cluster ${name}: ${voterCounts}`,
    '',
    ...formatTable(header, rows),
    ...describeRoundTrips(members),
    ...(gone.length === 0 ? [] : ['', `removed: node ${gone.join(', ')}`]),
  ];
}

/** Nodes report their round trips only if one of them takes 10 ms. */
function describeRoundTrips(members: readonly SeenMember[]): readonly string[] {
  if (members.every(({ roundTripsMs }) => roundTripsMs === undefined)) return [];
  const show = (ms: number | undefined): string => (ms === undefined ? '-' : `${ms < 10 ? ms : Math.round(ms)} ms`);
  const rows = members.map((from) => [
    `from ${from.nodeId}`,
    ...members.map((to) => show(from.roundTripsMs?.[to.nodeId])),
  ]);
  return ['', ...formatTable(['ROUND TRIP', ...members.map(({ nodeId }) => `TO ${nodeId}`)], rows)];
}

/** The registry also has `left` for nodes that the cluster removed after days without contact. */
const reasons: Readonly<Record<string, string>> = { left: 'left, or was down too long', operator: 'by an operator' };

function roleOf({ isLeader, membership, pin }: SeenMember): string {
  const role = isLeader ? 'leader' : membership === 'none' ? 'joining' : membership;
  return pin === undefined ? role : `${role}, pinned`;
}

/** The node's state in the registry unless it is active, then its connection. */
function stateOf({ state, gossip, isConnected }: SeenMember): string {
  const connection = isConnected ? 'connected' : 'not connected';
  const seen =
    gossip === undefined || gossip === 'unknown'
      ? connection
      : isConnected || gossip !== 'alive'
        ? gossip
        : `${gossip}, not connected`;
  return state === 'active' ? seen : `${state}, ${seen}`;
}
