/**
 * The names of scheduled backups, such as `kvorum-20270131T020000Z-node1-5f3a9c1e07b2-42.backup`: cluster name, time,
 * node, incarnation and number. An encrypted one ends in `.backup.age`.
 *
 * Nodes and clusters can share a folder. The incarnation says whose a file is, because two clusters can have the same
 * name and ids. A copy of a data directory has the same incarnation: see own-backups.ts. The number says which
 * is older, because a clock can jump.
 */

export interface BackupName {
  readonly cluster: string;
  /** When it began. */
  readonly wallMs: number;
  readonly nodeId: number;
  /** Its first 12 characters. */
  readonly incarnation: string;
  readonly number: number;
  readonly isEncrypted: boolean;
}

export function formatBackupName({ cluster, wallMs, nodeId, incarnation, number, isEncrypted }: BackupName): string {
  const time = new Date(wallMs).toISOString().replaceAll(/[-:]|\.\d+/g, '');
  return `${cluster}-${time}-node${nodeId}-${incarnation}-${number}.backup${isEncrypted ? '.age' : ''}`;
}

export function parseBackupName(name: string): BackupName | undefined {
  const [, cluster = '', time = '', nodeId, incarnation = '', number, age] =
    /^(.+)-(\d{8}T\d{6}Z)-node(\d{1,5})-(\w{0,12})-(\d{1,15})\.backup(\.age)?$/.exec(name) ?? [];
  const wallMs = Date.parse(time.replace(/(....)(..)(..T..)(..)/, '$1-$2-$3:$4:'));
  if (Number.isNaN(wallMs)) return undefined;
  return {
    cluster,
    wallMs,
    nodeId: Number(nodeId),
    incarnation,
    number: Number(number),
    isEncrypted: age !== undefined,
  };
}
