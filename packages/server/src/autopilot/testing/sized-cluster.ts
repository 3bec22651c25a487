/** A registry whose nodes and shards have sizes, and whose moves end at once. A usual node has room for 1,000 MiB. */
import assert from 'node:assert/strict';
import { createKeyspace } from '../../placement/keyspace-changes.js';
import { isFull, lacksRoom } from '../../placement/node-choice.js';
import { Room } from '../../placement/room.js';
import { shareOf, useOf } from '../../placement/sizes.js';
import { EMPTY_PLACEMENT, haveSameNodes, type KeyspaceRow, type ShardRow } from '../../registry/placement.js';
import { EMPTY_REGISTRY, type NodeRoom, type NodeRow, type Registry } from '../../registry/registry.js';
import { nextPlacementChange } from '../next-change.js';

export const MIB = 2 ** 20;

export class SizedCluster {
  readonly nodes = new Map<number, NodeRow>();
  readonly shards = new Map<number, ShardRow>();
  readonly keyspaces = new Map<string, KeyspaceRow>();
  deadNodes: number[] = [];
  /** Called for each copy, with how full it makes its receiver, in percent. */
  onCopy: (row: ShardRow, nodeId: number, percent: number) => void = () => undefined;
  readonly #part: keyof NodeRoom;

  /** @param zones a letter for each node @param percent how full the nodes are on average */
  constructor(zones: string, percent: number, { part = 'memory' as keyof NodeRoom, shards = 32, replicas = 3 } = {}) {
    this.#part = part;
    for (const zone of zones) this.add(zone);
    const change = createKeyspace(this.registry, { name: 'data', id: 1, replicas, shards }, () => true);
    for (const row of change?.keyspaces ?? []) this.keyspaces.set(row.name, row);
    for (const row of change?.shards ?? []) this.shards.set(row.id, { ...row, voters: row.wanted });
    this.resize(() => (10 * percent * zones.length) / (shards * replicas));
  }

  get registry(): Registry {
    const { nodes, shards, keyspaces, deadNodes } = this;
    const cluster = { format: 1, name: '', wantedVoters: 3, firstVoters: [1], minimumVoters: 0 } as const;
    return { ...EMPTY_REGISTRY, cluster, nodes, placement: { ...EMPTY_PLACEMENT, keyspaces, shards, deadNodes } };
  }

  add(zone: string, mib = 1_000, fields: Partial<NodeRow> = {}): number {
    const nodeId = this.nodes.size + 1;
    const texts = { incarnation: '', peerAddress: '', clientAddress: '', version: '' };
    const room = { [this.#part]: { limitBytes: mib * MIB, otherBytes: 0 } };
    this.nodes.set(nodeId, { nodeId, ...texts, zone, state: 'active', room, ...fields });
    return nodeId;
  }

  node(nodeId: number): NodeRow {
    return this.nodes.get(nodeId) ?? assert.fail();
  }

  change(nodeId: number, fields: Partial<NodeRow>): void {
    this.nodes.set(nodeId, { ...this.node(nodeId), ...fields });
  }

  alter(fields: Partial<KeyspaceRow>): void {
    this.keyspaces.set('data', { ...(this.keyspaces.get('data') ?? assert.fail()), ...fields });
  }

  /** @param mibOf gets the present size, too */
  resize(mibOf: (mib: number) => number): void {
    const field = this.#part === 'memory' ? 'memoryBytes' : 'diskBytes';
    for (const row of this.shards.values())
      this.shards.set(row.id, { ...row, [field]: Math.round(mibOf((row[field] ?? 0) / MIB) * MIB) });
  }

  percentOf(nodeId: number): number {
    return 100 * new Room(this.registry).shareOn(this.node(nodeId));
  }

  /** Of the running nodes, rounded. */
  get percents(): readonly number[] {
    return [...this.nodes.keys()].flatMap((id) => (this.#isUp(id) ? Math.round(this.percentOf(id)) : []));
  }

  /** Replicas that no running node has. */
  get missing(): number {
    const { replicas = 0 } = this.keyspaces.get('data') ?? {};
    return [...this.shards.values()].reduce((sum, { voters }) => sum + replicas - voters.filter(this.#isUp).length, 0);
  }

  /** Plans until nothing is left, and returns the number of copies. @param pick which of the running moves ends next */
  settle(pick: (count: number) => number = () => 0): number {
    const stateOf = (id: number) => (this.#isUp(id) ? 'heard' : 'dead');
    for (let copies = 0, round = 0; round < 2_000; round += 1) {
      for (const node of this.nodes.values()) {
        const isShort = this.#heldPercent(node) >= (isFull(node) ? 95 : 100);
        this.change(node.nodeId, { isShortOfSpace: isShort || undefined });
      }
      const change = nextPlacementChange({ ...this.registry, stateOf, isSettled: true });
      for (const row of change?.keyspaces ?? []) this.keyspaces.set(row.name, row);
      this.deadNodes = [...(change?.deadNodes ?? this.deadNodes)];
      for (const row of change?.shards ?? []) {
        const { holders = [] } = this.shards.get(row.id) ?? {};
        this.shards.set(row.id, row);
        for (const id of row.holders.filter((one) => !holders.includes(one))) {
          copies += 1;
          this.onCopy(row, id, this.percentOf(id));
        }
      }
      if (change !== undefined) continue;
      const moving = [...this.shards.values()].filter(({ wanted, holders }) => !haveSameNodes(wanted, holders));
      const growing = [...this.shards.values()].filter(({ wanted, voters }) => !haveSameNodes(wanted, voters));
      const isRefused = ({ wanted, voters }: ShardRow) =>
        wanted.some((id) => !voters.includes(id) && lacksRoom(this.node(id), 'data'));
      const all = [...moving, ...growing].filter((row) => !isRefused(row));
      const row = all[pick(all.length)];
      if (row === undefined) return copies;
      const newcomers = row.wanted.filter((id) => !row.voters.includes(id));
      const refusing = newcomers.find((id) => this.#heldPercent(this.node(id), row) >= 100);
      if (refusing === undefined) this.shards.set(row.id, { ...row, voters: row.wanted, holders: row.wanted });
      else this.change(refusing, { noRoomFor: ['data'] });
    }
    return assert.fail('the moves never end');
  }

  /** As the node itself counts. */
  #heldPercent(node: NodeRow, ...more: readonly ShardRow[]): number {
    const held = [...this.shards.values()].filter(({ voters }) => voters.includes(node.nodeId));
    return 100 * shareOf(node, useOf(node, [...held, ...more]));
  }

  readonly #isUp = (nodeId: number): boolean => !this.deadNodes.includes(nodeId) && this.node(nodeId).state !== 'lost';
}
