/** The client of kvorum. */
export { TlsError, type TlsErrorCode } from '@kvorum/grpc/internal/node/tls-error.js';
export type { Bytes } from './base/bytes.js';
export type {
  AttemptOptions,
  Channel,
  ChannelError,
  ClientClock,
  ClientDeps,
  ClientRandom,
  Connections,
  Scheduled,
} from './base/deps.js';
export { ClientError, type ClientErrorCode, type ClientErrorDetails } from './base/errors.js';
export type { ClientOptions } from './base/options.js';
export type { Duration, TemporalDuration } from './base/quantity.js';
export type { ClientTls, Pem, TlsOption } from './base/tls.js';
export type { Client, ClientStats } from './client.js';
export { connect, createClient } from './connect.js';
export type {
  CallOptions,
  CloseOptions,
  IncrementOptions,
  LifetimeOptions,
  ReadOptions,
  SetOptions,
  UpdateOptions,
  WriteOptions,
} from './kv/call-options.js';
export type { JsonValue } from './base/json-value.js';
export type { JsonView } from './json/json-view.js';
export type { KeyMeta, KeyValue } from './base/key-value.js';
export type * from './kv/key-calls.js';
export type { KeyList } from './kv/key-list.js';
export type { Kv } from './kv-interface.js';
export type { Lease, LeaseInfo, LeaseOptions } from './kv/leases.js';
export type { ListOptions } from './kv/list.js';
export type { DeletePrefixResult } from './kv/many.js';
export type { Entries, SetManyOptions, SetManyResult } from './kv/set-many.js';
export type { Txn, TxnIncrementOptions, TxnListOptions, TxnResult, TxnRows, TxnTargets } from './kv/txn.js';
export type { UpdateResult } from './kv/update.js';
export type { Config, ConfigChange, ConfigOptions, SchemaConfigOptions } from './recipes/config.js';
export type { ElectOptions, Leader, Leadership, WithLeadershipOptions } from './recipes/election.js';
export type { ClearState } from './recipes/queue/managing/clear.js';
export type { DeadLetter, DeleteDeadLettersOptions } from './recipes/queue/managing/dead-letter.js';
export type { Job, RetryOptions } from './recipes/queue/running/job.js';
export type { Lock, LockOptions } from './recipes/lock.js';
export type { Mirror, MirrorOptions } from './recipes/mirror.js';
export type {
  Queue,
  QueueOptions,
  RemoveOptions,
  TakeOptions,
  WorkOptions,
} from './recipes/queue/queue.js';
export type { JobWorker } from './recipes/queue/formats/claim-token.js';
export type {
  JobGroupOptions,
  JobInfo,
  JobListOptions,
  JobPage,
  JobState,
  QueueCounts,
} from './recipes/queue/reading/job-lists.js';
export type { AddManyOptions, AddOneOptions, AddOptions, JobOptions } from './recipes/queue/adding/new-job.js';
export type { WorkRate } from './recipes/queue/taking/rate.js';
export type { RepeatingJob, RepeatOptions } from './recipes/queue/repeating/repeating.js';
export type { RateLimitOptions, RateLimitResult } from './recipes/rate-limit.js';
export type { ServerInfo, ServerStats } from './servers/endpoint.js';
export type { Watch } from './watch/watch.js';
export type { WatchBatch, WatchChange, WatchEvent, WatchOptions } from './watch/watch-types.js';
