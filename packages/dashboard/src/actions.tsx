/** Actions on nodes: their buttons, and the dialog that explains the consequences and asks for confirmation. */
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { RequestError, messageOf, send } from './request.js';
import type { KeyspaceInfo, Node, ShardInfo } from './cluster.js';
import { counted, named } from './format.js';

export type ActionName = 'transfer-leader' | 'start' | 'stop' | 'kill' | 'remove' | 'retire' | 'add';

/** The process manager, such as Kubernetes, through which the dashboard starts and stops nodes. */
export interface Runner {
  /** Null if there is no process manager. */
  readonly runner: string | null;
  readonly actions: readonly ActionName[];
}

export interface Action {
  readonly name: ActionName;
  /** Undefined for `add`. */
  readonly node: Node | undefined;
}

const labels: Readonly<Record<ActionName, string>> = {
  'transfer-leader': 'Make leader',
  start: 'Start',
  stop: 'Stop',
  kill: 'Kill',
  remove: 'Remove',
  retire: 'Remove',
  add: 'Add a node',
};

const destructive: readonly ActionName[] = ['stop', 'kill', 'remove', 'retire'];

export const NEEDS_LEADER = 'Changes of the members or the leader need a leader, and there is none.';

export function hasLeader(nodes: readonly Node[]): boolean {
  return nodes.some(({ isLeader, isAlive }) => isLeader && isAlive);
}

/** The actions available for a node. Membership changes need a leader. */
export function actionsFor(
  { isAlive, isLeader, membership }: Node,
  nodes: readonly Node[],
  { actions }: Runner,
  isLed = hasLeader(nodes),
): readonly ActionName[] {
  const applicable: readonly ActionName[] = isAlive ? ['stop', 'kill', 'retire'] : ['start'];
  const supported = actions.filter((name) => applicable.includes(name));
  if (!isLed) return supported.filter((name) => name !== 'retire');
  return [
    ...(isAlive && !isLeader && membership === 'voter' ? (['transfer-leader'] as const) : []),
    ...supported,
    ...(supported.includes('retire') ? [] : (['remove'] as const)),
  ];
}

interface Consequence {
  readonly text: string;
  /** True if the cluster or a shard would lose its quorum. */
  readonly isFatal: boolean;
}

/** What an action does to the cluster and its keyspaces. */
export function consequenceOf(
  action: Action,
  nodes: readonly Node[],
  runner: Runner,
  keyspaces: readonly KeyspaceInfo[] = [],
): Consequence {
  const own = forCluster(action, nodes, runner);
  const others = keyspaces.filter(({ name, state }) => name !== 'default' && state === 'active');
  const more = others.length === 0 ? undefined : forKeyspaces(action, others);
  return more === undefined ? own : { text: `${own.text} ${more.text}`, isFatal: own.isFatal || more.isFatal };
}

/** @param keyspaces without `default` */
function forKeyspaces({ name, node }: Action, keyspaces: readonly KeyspaceInfo[]): Consequence | undefined {
  if (node === undefined) return { text: 'Then it gets its share of the replicas of keyspaces.', isFatal: false };
  const { nodeId } = node;
  const isHeld = ({ replicas }: ShardInfo): boolean => replicas.includes(nodeId);
  const held = keyspaces.flatMap(({ shards }) => shards.filter(isHeld));
  if (held.length === 0 || name === 'start' || name === 'transfer-leader') return undefined;
  if (name === 'remove' || name === 'retire') {
    const text = `First, other nodes take over its ${counted(held.length, 'replica')} of keyspaces.`;
    return { text, isFatal: false };
  }
  /** How many more voters of the shard could fail after this one. */
  const spareOf = ({ replicas, missing, corrupt }: ShardInfo): number =>
    replicas.filter((id) => id !== nodeId && !missing.includes(id) && !corrupt.includes(id)).length -
    quorumOf(replicas.length);
  const stops = (shard: ShardInfo): boolean => isHeld(shard) && shard.hasMajority && spareOf(shard) < 0;
  const namesWith = (holds: (shard: ShardInfo) => boolean): string =>
    named(
      'keyspace',
      keyspaces.filter(({ shards }) => shards.some(holds)).map((keyspace) => keyspace.name),
    );
  const stopped = held.filter(stops).length;
  if (stopped > 0) {
    const text = `Without it, there is no majority for ${counted(stopped, 'shard')} of ${namesWith(stops)}: reads and writes fail there.`;
    return { text, isFatal: true };
  }
  const working = held.filter(({ hasMajority }) => hasMajority);
  if (working.length === 0) return undefined;
  const spare = Math.min(...working.map(spareOf));
  const keep = working.length === 1 ? 'which keeps' : 'which keep';
  const names = namesWith((shard) => isHeld(shard) && shard.hasMajority);
  const text = `It holds ${counted(working.length, 'shard')} of ${names}, ${keep} working${spare === 0 ? ' with no replica to spare' : ''}.`;
  return { text, isFatal: false };
}

function forCluster({ name, node }: Action, nodes: readonly Node[], { runner }: Runner): Consequence {
  const voters = nodes.filter(({ membership }) => membership === 'voter');
  const who = `Node ${node?.nodeId}`;
  if (name === 'add')
    return {
      text: 'A new node joins the cluster. It becomes a voter if the cluster has too few voters.',
      isFatal: false,
    };
  if (name === 'start') return { text: `${who} starts, and copies the data that it has missed.`, isFatal: false };
  if (name === 'transfer-leader') {
    return { text: `${who} becomes the leader. Writes wait for a moment; no write is lost.`, isFatal: false };
  }
  const isVoter = node?.membership === 'voter';
  if (name === 'retire') {
    const text = `${who} stops, and leaves the cluster for good. This works only for the pod with the highest number. ${votersWithout(node, nodes)}`;
    return { text, isFatal: false };
  }
  if (name === 'remove') {
    const pod =
      runner === 'kubernetes' ? ` If the pod of node ${node?.nodeId} still exists, it then joins as a new node.` : '';
    return {
      text: `This removes node ${node?.nodeId} from the cluster; its data is not used again.${pod} ${votersWithout(node, nodes)}`,
      isFatal: false,
    };
  }
  const left = voters.filter((voter) => voter.isAlive && voter.nodeId !== node?.nodeId).length;
  const total = voters.length;
  const needed = quorumOf(total);
  const what = {
    stop: `${who} finishes its requests and stops.`,
    kill: `${who} is killed at once, as in a crash.`,
  }[name];
  const restart = runner === 'kubernetes' ? ' Kubernetes starts its pod again.' : '';
  const election = node?.isLeader === true && left >= needed ? ' Another node is elected leader.' : '';
  if (!isVoter) return { text: `${what}${restart} It is not a voter, so the cluster keeps working.`, isFatal: false };
  const isFatal = left < needed;
  const rest = `${left} of ${total} voters ${left === 1 ? 'is' : 'are'} left, and ${needed} are needed`;
  const more = left - needed;
  const after = isFatal
    ? `${rest}: the cluster stops working.`
    : `${rest}: the cluster keeps working, ${more === 0 ? 'but not if another voter fails' : `even if ${more === 1 ? 'another voter fails' : `${more} others fail`}`}.`;
  return { text: `${what}${restart}${election} ${after}`, isFatal };
}

function quorumOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/** Describes the quorum after a removal. The cluster refuses a removal that would weaken it. */
function votersWithout(node: Node | undefined, nodes: readonly Node[]): string {
  const voters = nodes.filter(({ membership }) => membership === 'voter');
  const alive = voters.filter(({ isAlive }) => isAlive).length;
  const figures = (up: number): string =>
    `${up} of ${voters.length} voters running, and needs ${quorumOf(voters.length)}`;
  if (node?.membership !== 'voter') return `It is not a voter: the cluster still has ${figures(alive)}.`;
  if (nodes.some(({ membership, pin, isAlive }) => membership === 'learner' && pin !== 'learner' && isAlive)) {
    return `A learner becomes a voter in its place: the cluster then has ${figures(node.isAlive ? alive : alive + 1)}.`;
  }
  return `The cluster has ${figures(alive)}. No learner can replace this voter, so the removal is refused unless there are more voters than configured.`;
}

/** The heading of the confirmation dialog. */
export function questionOf(action: Action): string {
  return `${titleOf(action)}?`;
}

function titleOf({ name, node }: Action): string {
  if (node === undefined) return labels[name];
  return name === 'transfer-leader' ? `Make node ${node.nodeId} the leader` : `${labels[name]} node ${node.nodeId}`;
}

interface ButtonProps {
  readonly action: Action;
  readonly isPossible: boolean;
  readonly onChoose: (action: Action) => void;
}

export function ActionButton({ action, isPossible, onChoose }: ButtonProps): JSX.Element {
  const label = labels[action.name];
  const of = action.node === undefined ? '' : ` node ${action.node.nodeId}`;
  return (
    <button
      type="button"
      class={destructive.includes(action.name) ? 'destructive' : ''}
      disabled={!isPossible}
      title={isPossible ? undefined : NEEDS_LEADER}
      aria-label={`${label}${of}`}
      onClick={() => onChoose(action)}
    >
      {label}
    </button>
  );
}

interface ConfirmProps {
  readonly action: Action;
  readonly nodes: readonly Node[];
  readonly keyspaces: readonly KeyspaceInfo[];
  readonly runner: Runner;
  readonly onClose: () => void;
  /** Called if the action fails after the dialog was closed. */
  readonly onLateFailure: (text: string) => void;
}

/** The dialog outlives its button and its node, because an action can still fail after the node has stopped. */
export function Confirm({ action, nodes, keyspaces, runner, onClose, onLateFailure }: ConfirmProps): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const [typed, setTyped] = useState('');
  const [state, setState] = useState<{ readonly isBusy: boolean; readonly problem?: string }>({ isBusy: false });
  const { name, node } = action;
  const now = nodes.find(({ nodeId }) => nodeId === node?.nodeId);
  const isPossible =
    node === undefined ? hasLeader(nodes) : now !== undefined && actionsFor(now, nodes, runner).includes(name);
  const { text, isFatal } = consequenceOf({ name, node: now ?? node }, nodes, runner, keyspaces);
  const nodeName = `node ${node?.nodeId}`;
  useEffect(() => dialog.current?.showModal(), []);
  // Closing through the DOM returns the focus to the button that opened the dialog.
  const close = (): void => dialog.current?.close();
  const run = async (): Promise<void> => {
    setState({ isBusy: true });
    try {
      await send('PUT', `/cluster/${name}${node === undefined ? '' : `?node=${node.nodeId}`}`);
      close();
    } catch (error) {
      // No response is expected when the node that serves this page stops or kills itself.
      if (error instanceof RequestError && error.status === 0 && (name === 'stop' || name === 'kill')) close();
      else if (dialog.current?.open === true) setState({ isBusy: false, problem: messageOf(error) });
      else onLateFailure(`“${titleOf(action)}” failed: ${messageOf(error)}`);
    }
  };
  return (
    <dialog ref={dialog} onClose={onClose} aria-labelledby="action-title">
      <form
        method="dialog"
        onSubmit={(event) => {
          event.preventDefault();
          void run();
        }}
      >
        <h2 id="action-title">{questionOf(action)}</h2>
        {isPossible || state.isBusy ? (
          <p class={isFatal ? 'danger' : ''}>{text}</p>
        ) : (
          <p>The cluster has changed. Close this dialog to see what you can do now.</p>
        )}
        {isFatal && (
          <label>
            To confirm, type “<b>{nodeName}</b>”
            <input value={typed} onInput={({ currentTarget }) => setTyped(currentTarget.value)} />
          </label>
        )}
        {state.isBusy && (name === 'remove' || name === 'retire') && (
          <p role="status">
            If the node holds replicas of keyspaces, they first move to other nodes: the page of a keyspace shows its
            moves. You can close this dialog.
          </p>
        )}
        {state.problem && (
          <p class="danger" role="alert">
            {state.problem}
          </p>
        )}
        <div class="buttons">
          <button type="button" onClick={close}>
            {isPossible && !state.isBusy ? 'Cancel' : 'Close'}
          </button>
          <button
            class={destructive.includes(name) ? 'primary destructive' : 'primary'}
            disabled={state.isBusy || !isPossible || (isFatal && typed.trim().toLowerCase() !== nodeName)}
          >
            {state.isBusy ? 'Working …' : labels[name]}
          </button>
        </div>
      </form>
    </dialog>
  );
}
