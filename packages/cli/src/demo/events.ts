/** The events of a demo, as data and as text. Nodes have their current ids; 0 is a node that has not joined yet. */
import { nodeName } from './plan.js';

export type DemoEvent =
  | { readonly event: 'started'; readonly node: number }
  | { readonly event: 'stopped'; readonly node: number }
  | { readonly event: 'killed'; readonly node: number }
  | { readonly event: 'ended'; readonly node: number; readonly exitCode: number | undefined; readonly message: string }
  | { readonly event: 'leader'; readonly node: number; readonly term: number }
  | { readonly event: 'noLeader' }
  | { readonly event: 'allDown'; readonly startCommand: string }
  | { readonly event: 'caughtUp'; readonly node: number }
  /** The node joined the cluster or has another role; `none`: it was removed. */
  | { readonly event: 'member'; readonly node: number; readonly membership: Membership }
  /** A node lost its data or was removed, and came back with a new id. */
  | { readonly event: 'renumbered'; readonly node: number; readonly before: number };

export type Membership = 'voter' | 'learner' | 'none';

export function describeEvent(event: DemoEvent): string {
  switch (event.event) {
    case 'started':
      return `node ${event.node} started`;
    case 'stopped':
      return `${nodeName(event.node)} stopped`;
    case 'killed':
      return `${nodeName(event.node)} was killed`;
    case 'ended':
      return `${nodeName(event.node)} ended${event.exitCode === undefined || event.exitCode === 0 ? '' : ` with code ${event.exitCode}`}: ${event.message}`;
    case 'leader':
      return `node ${event.node} is leader (term ${event.term})`;
    case 'noLeader':
      return 'no leader';
    case 'allDown':
      return `all nodes are down. Start them in another terminal, in this folder: ${event.startCommand}`;
    case 'caughtUp':
      return `node ${event.node} caught up`;
    case 'member':
      return `node ${event.node} ${memberships[event.membership]}`;
    case 'renumbered':
      return `node ${event.before} has joined again as node ${event.node}`;
  }
}

const memberships: Readonly<Record<Membership, string>> = {
  voter: 'is a voter',
  learner: 'is a learner',
  none: 'was removed from the cluster',
};
