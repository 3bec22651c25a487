/**
 * `kvorum scale`: prepares a cluster for fewer pods of a StatefulSet, and cleans up afterwards. Kubernetes only counts
 * pods, and could delete voters that the cluster needs. With 0 pods nothing changes: the cluster stops, and can start
 * again.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ordinalOf } from '@kvorum/server/internal/membership/pods.js';
import { integer } from '@kvorum/server/options/option-kinds.js';
import { AUTO_VOTERS_MIN, voterChoices } from '@kvorum/server/options/voters.js';
import { Command, Option } from 'commander';
import { changeCluster, fetchMembers, type SeenCluster, type SeenMember } from '../client/cluster.js';
import { askRoom, drainNode, hasKeyspaces } from '../client/drain.js';
import { surplusMembers, votersOf, type WantedPods } from '../client/pods.js';
import { CommandError } from '../command-error.js';
import { printJson, printLine, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addClientFlags, type ClientFlags, numberReader } from './client-flags.js';

interface ScaleFlags extends ClientFlags {
  readonly statefulset: string;
  readonly voters?: string;
  readonly gone?: boolean;
}

/** What was changed, with node ids in order. */
interface Scaled {
  readonly wantedVoters: number;
  readonly demoted: readonly number[];
  readonly removed: readonly number[];
}

const PODS_MAX = 256;
const VOTERS_DEFAULT = 3;
/** For each change, and for waiting until pods have stopped. */
const CHANGE_MS = 60_000;
const POLL_MS = 1_000;
const readPods = numberReader(integer(0, PODS_MAX, 'count'));

const EXAMPLES = `
Examples:
  kvorum scale 3                                   step 1 of scaling down to 3 pods: move all voters and replicas to the pods that stay
  kubectl scale statefulset kvorum --replicas 3    step 2: change the number of pods
  kvorum scale 3 --gone                            step 3: remove the nodes whose pods are gone`;

export function scaleCommand(terminal: Terminal): Command {
  const command = new Command('scale')
    .summary('adjust the members before and after kubectl scale')
    .description(
      'Adjusts the members to a new number of pods; it does not scale the StatefulSet itself. To scale down, follow the three steps in the example. To scale up, use steps 2 and 3; the option bootstrapExpect of the nodes must stay above half of the pods, and above the number of new ones, so raise it first if needed.',
    )
    .argument('<pods>', 'new number of pods; to scale to 0, kubectl scale alone is enough', readPods)
    .option('--statefulset <name>', 'name of the StatefulSet, whose pods are NAME-0, NAME-1 and so on', 'kvorum')
    .addOption(
      new Option(
        '--voters <n>',
        'number of voters to have afterwards, or fewer if there are too few pods; without it, auto stays auto, and any other cluster gets 3',
      ).choices(voterChoices.map(String)),
    )
    .option(
      '--gone',
      'for the step after kubectl scale: removes members that have no pod, and sets the number of voters',
    );
  return addClientFlags(command, 'time limit for each change (default: 1m, or as long as replicas move)')
    .addHelpText('after', EXAMPLES)
    .action(async (pods: number, flags: ScaleFlags) => {
      if (pods === 0) {
        if (flags.json === true) printJson(terminal.stdout, { pods: 0 });
        else
          printLine(
            terminal.stdout,
            'nothing to prepare for 0 pods: the cluster keeps all members, and continues when the pods start again',
          );
        return;
      }
      const scaler = new Scaler(terminal, flags, { name: flags.statefulset, pods });
      const scaled = flags.gone === true ? await scaler.tidyUp() : await scaler.prepare();
      if (flags.json === true) printJson(terminal.stdout, scaled);
      else printLines(terminal.stdout, describe(scaled));
    });
}

function describe({ wantedVoters, demoted, removed }: Scaled): readonly string[] {
  const linesOf = (ids: readonly number[], what: string): readonly string[] => ids.map((id) => `node ${id} ${what}`);
  return [`voters: ${wantedVoters}`, ...linesOf(demoted, 'is now a learner'), ...linesOf(removed, 'was removed')];
}

class Scaler {
  readonly #terminal: Terminal;
  readonly #flags: ScaleFlags;
  readonly #timeoutMs: number;
  readonly #wanted: Omit<WantedPods, 'voters'>;

  constructor(terminal: Terminal, flags: ScaleFlags, wanted: Omit<WantedPods, 'voters'>) {
    this.#terminal = terminal;
    this.#flags = flags;
    this.#timeoutMs = flags.timeout ?? CHANGE_MS;
    this.#wanted = wanted;
  }

  /** Before pods are deleted. Never increases the number of voters, because new pods may not exist yet. */
  async prepare(): Promise<Scaled> {
    const cluster = await this.#members();
    const wantedVoters = Math.min(cluster.wantedVoters, this.#votersFor(cluster));
    const surplus = surplusMembers(cluster, this.#wanted);
    const ids = surplus.map(({ nodeId }) => nodeId);
    const room = ids.length === 0 ? undefined : await askRoom(this.#terminal, this.#flags, ids);
    if (room?.hasRoom === false) {
      const message = `nothing was changed, because ${room.summary}. Keep more pods, or first give them more room`;
      throw new CommandError('failed', message, { code: 'MEMBERSHIP_REFUSED' });
    }
    // Repeated even if it was requested before, because it may not have been completed.
    await this.#withVoters(cluster, wantedVoters, () => this.#changeAll('demote', surplus));
    const demoted = surplus.filter(({ pin }) => pin !== 'learner').map(({ nodeId }) => nodeId);
    return { wantedVoters, demoted, removed: [] };
  }

  /** After pods were deleted or created. */
  async tidyUp(): Promise<Scaled> {
    const cluster = await this.#withoutSurplus();
    const wantedVoters = this.#votersFor(cluster);
    const surplus = surplusMembers(cluster, this.#wanted);
    await this.#withVoters(cluster, wantedVoters, () => this.#changeAll('remove', surplus));
    return { wantedVoters, demoted: [], removed: surplus.map(({ nodeId }) => nodeId) };
  }

  async #changeAll(verb: 'demote' | 'remove', members: readonly SeenMember[]): Promise<void> {
    const nodes = members.map(({ nodeId }) => nodeId);
    if (nodes.length === 0 || !(await hasKeyspaces(this.#terminal, this.#flags))) {
      for (const node of nodes) await this.#change(verb, { node, timeout: this.#timeoutMs });
      return;
    }
    // All changes are saved before the first is awaited, so that no replica moves to a node that goes next.
    for (const node of nodes) {
      await this.#change(verb, { node, timeout: 1 }).catch((error: unknown) => {
        if (!(error instanceof CommandError) || error.exit !== 'outcomeUnknown') throw error;
      });
    }
    for (const node of nodes) await drainNode(this.#terminal, this.#flags, verb, node, CHANGE_MS);
  }

  /** Waits until the surplus pods have stopped: a node that is removed while it runs would join again. */
  async #withoutSurplus(): Promise<SeenCluster> {
    const untilMs = performance.now() + this.#timeoutMs;
    for (;;) {
      const cluster = await this.#members();
      const running = surplusMembers(cluster, this.#wanted).filter(({ isConnected }) => isConnected);
      const [first] = running;
      if (first === undefined) return cluster;
      if (performance.now() > untilMs) {
        const message = `node ${first.nodeId} (${first.peerAddress}) still runs, so it was not removed. Run kubectl scale statefulset ${this.#wanted.name} --replicas ${this.#wanted.pods}, then repeat this command`;
        throw new CommandError('failed', message, { code: 'STILL_RUNNING', fields: { node: first.nodeId } });
      }
      await sleep(POLL_MS);
    }
  }

  async #members(): Promise<SeenCluster> {
    const { name } = this.#wanted;
    const { timeout: _timeout, ...flags } = this.#flags;
    const { shown } = await fetchMembers(this.#terminal, flags);
    if (shown.members.some((member) => ordinalOf(member, name) !== undefined)) return shown;
    const seen = shown.members.map(({ peerAddress }) => peerAddress).join(', ');
    throw new CommandError(
      'usage',
      `no member belongs to the StatefulSet ${name}: check --statefulset; the members are ${seen}`,
      {
        code: 'INVALID_OPTION',
        fields: { option: 'statefulset' },
      },
    );
  }

  #wantsAuto({ hasAutoVoters = false }: SeenCluster): boolean {
    return this.#flags.voters === undefined ? hasAutoVoters : this.#flags.voters === 'auto';
  }

  #votersFor(cluster: SeenCluster): number {
    const voters = this.#wantsAuto(cluster)
      ? Math.max(cluster.wantedVoters, AUTO_VOTERS_MIN)
      : Number(this.#flags.voters ?? VOTERS_DEFAULT);
    return votersOf({ ...this.#wanted, voters });
  }

  /** A new number is fixed during `work`, because `auto` would raise it again while the surplus nodes can vote. */
  async #withVoters(cluster: SeenCluster, voters: number, work: () => Promise<void>): Promise<void> {
    // Only the last step turns `auto` on: the first runs before Helm has changed the pods.
    const wantsAuto = this.#wantsAuto(cluster) && (cluster.hasAutoVoters === true || this.#flags.gone === true);
    const isChanged = voters !== cluster.wantedVoters || wantsAuto !== (cluster.hasAutoVoters === true);
    if (isChanged) await this.#change('wanted-voters', { voters });
    try {
      await work();
    } finally {
      if (isChanged && wantsAuto) await this.#change('wanted-voters', { voters: 'auto' });
    }
  }

  async #change(verb: string, query: Readonly<Record<string, number | string>>): Promise<void> {
    await changeCluster(this.#terminal, { ...this.#flags, timeout: this.#timeoutMs }, verb, query);
  }
}
