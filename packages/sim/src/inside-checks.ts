/** The checkers that look inside nodes. They see all replicas at short intervals. */
import { CommittedEntries } from './checkers/committed-entries.js';
import { ConfStateAgreement } from './checkers/conf-state-agreement.js';
import { CorruptReplicas } from './checkers/corrupt-replicas.js';
import { ElectionSafety } from './checkers/election-safety.js';
import { LogMatching } from './checkers/log-matching.js';
import { NodeIdentities } from './checkers/node-identities.js';
import { viewReplica } from './checkers/replica-view.js';
import { StateMachineSafety } from './checkers/state-machine-safety.js';
import type { Machine } from './machine/machine.js';

export class InsideChecks {
  readonly elections: ElectionSafety;
  readonly logs: LogMatching;
  readonly committed: CommittedEntries;
  readonly states: StateMachineSafety;
  readonly members: ConfStateAgreement;
  readonly corrupt: CorruptReplicas;
  readonly identities: NodeIdentities;

  constructor(violate: (checker: string, message: string) => void) {
    const reportTo = (checker: string) => (message: string) => violate(checker, message);
    this.elections = new ElectionSafety(reportTo('election safety'));
    this.logs = new LogMatching(reportTo('log matching'));
    this.committed = new CommittedEntries(reportTo('committed entries'), reportTo('leader completeness'));
    this.states = new StateMachineSafety(reportTo('state machine safety'));
    this.corrupt = new CorruptReplicas(reportTo('only wrong replicas stop'), reportTo('corrupt replicas do not serve'));
    this.identities = new NodeIdentities(reportTo('one cluster'), reportTo('one node per id'));
    this.members = new ConfStateAgreement(reportTo('conf-state agreement'));
  }

  leads({ nodeId, replicaStarts }: Machine, shard: number, term: number): void {
    this.elections.leads(nodeId, shard, term);
    this.committed.leads(nodeId, replicaStarts.get(shard) ?? 0, shard, term);
  }

  /**
   * The node of a machine has started. In a static cluster, the others may not know it yet, and then it takes no part.
   */
  runs(machine: Machine, nowMs: number): void {
    const { node, directory } = machine;
    this.corrupt.runs(machine, nowMs);
    // Not the id of the machine, which never becomes one that it has lost.
    const { state, clusterId, nodeId = 0 } = node?.status() ?? {};
    if (state === 'running' && clusterId !== undefined) this.identities.runs({ nodeId, clusterId, directory });
  }

  look(machine: Machine): void {
    if (machine.shards === undefined) return;
    for (const replica of machine.shards.all) {
      const starts = machine.replicaStarts.get(replica.shard) ?? 0;
      const view = viewReplica(machine.nodeId, starts, replica, machine.logs.get(replica.shard));
      this.logs.look(view);
      this.committed.look(view);
      this.states.look(view);
      this.members.look(view);
    }
  }
}
