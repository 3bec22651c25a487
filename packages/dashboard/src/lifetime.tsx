/** Key expiry: the countdown, and the form field that changes the expiry. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { RequestError, requestJson } from './request.js';
import { duration } from './format.js';
import { baseOf } from './key.js';

/** A new expiry chosen by the user. `text` is a duration such as `30s`, or a lease ID. */
export interface Lifetime {
  readonly kind: 'never' | 'ttl' | 'lease';
  readonly text: string;
}

/** The query string for a PUT. If `lifetime` is undefined, the key keeps its current expiry. */
export function queryOf(lifetime: Lifetime | undefined): string {
  if (lifetime === undefined) return '?ttl=keep';
  return lifetime.kind === 'never' ? '' : `?${lifetime.kind}=${encodeURIComponent(lifetime.text.trim())}`;
}

/** The message for an invalid TTL or lease. Undefined for any other error. */
export function lifetimeProblemOf(error: unknown): string | undefined {
  if (!(error instanceof RequestError)) return undefined;
  if (error.code === 'LEASE_NOT_FOUND') return 'There is no such lease. It may have expired.';
  if (error.code === 'CROSS_SLOT') return error.message;
  if (error.field === 'lease') return 'Enter a lease ID: a whole number.';
  return error.field === 'ttl' ? 'Enter a time with its unit, such as 30s, 10m, 12h or 7d.' : undefined;
}

interface TimeLeftProps {
  /** On the `performance.now()` clock. */
  readonly expiresAtMs: number;
  readonly onExpire: () => void;
}

export function TimeLeft({ expiresAtMs, onExpire }: TimeLeftProps): JSX.Element {
  const [leftMs, setLeftMs] = useState(expiresAtMs - performance.now());
  useEffect(() => {
    const update = (): void => setLeftMs(expiresAtMs - performance.now());
    update();
    const timer = setInterval(update, 1_000);
    return () => clearInterval(timer);
  }, [expiresAtMs]);
  const isExpired = leftMs <= 0;
  useEffect(() => {
    if (isExpired) onExpire();
  }, [isExpired]);
  return <>{duration(Math.max(0, leftMs))}</>;
}

interface FieldProps {
  readonly keyspace: string;
  readonly lifetime: Lifetime | undefined;
  /** True if the stored key has a TTL or a lease. */
  readonly hasExpiry: boolean;
  readonly problem: string | undefined;
  readonly onChange: (lifetime: Lifetime | undefined) => void;
}

export function LifetimeField({ keyspace, lifetime, hasExpiry, problem, onChange }: FieldProps): JSX.Element {
  const kind = lifetime?.kind ?? (hasExpiry ? 'keep' : 'never');
  const choose = (chosen: string): void => {
    if (chosen === 'ttl' || chosen === 'lease') onChange({ kind: chosen, text: '' });
    else onChange(chosen === 'never' && hasExpiry ? { kind: 'never', text: '' } : undefined);
  };
  return (
    <div class="lifetime">
      <label>
        Expires{' '}
        <select value={kind} onChange={({ currentTarget }) => choose(currentTarget.value)}>
          {hasExpiry && <option value="keep">as before</option>}
          <option value="never">never</option>
          <option value="ttl">after a time</option>
          <option value="lease">with a lease</option>
        </select>
      </label>
      {lifetime !== undefined && lifetime.kind !== 'never' && (
        <input
          aria-label={lifetime.kind === 'ttl' ? 'Time' : 'Lease'}
          aria-describedby="lifetime-problem"
          aria-invalid={problem !== undefined}
          placeholder={lifetime.kind === 'ttl' ? 'such as 30s, 10m or 7d' : 'lease ID'}
          list={lifetime.kind === 'lease' ? 'leases' : undefined}
          value={lifetime.text}
          onInput={({ currentTarget }) => onChange({ ...lifetime, text: currentTarget.value })}
        />
      )}
      {lifetime?.kind === 'lease' && <Leases keyspace={keyspace} />}
      <span id="lifetime-problem" class="danger" role="alert">
        {problem}
      </span>
    </div>
  );
}

interface Lease {
  readonly id: string;
  readonly remainingMs: number;
}

/** A longer list of suggestions would not be useful. */
const LEASES_MAX = 100;

/** Suggestions for the lease field. */
function Leases({ keyspace }: Pick<FieldProps, 'keyspace'>): JSX.Element {
  const [leases, setLeases] = useState<readonly Lease[]>([]);
  useEffect(() => {
    // Errors are ignored: the user can still type an ID.
    requestJson<{ readonly leases: readonly Lease[] }>(`${baseOf(keyspace)}/leases?limit=${LEASES_MAX}`).then(
      (response) => setLeases(response.leases),
      () => undefined,
    );
  }, []);
  return (
    <datalist id="leases">
      {leases.map(({ id, remainingMs }) => (
        <option key={id} value={id}>
          {duration(remainingMs)} left
        </option>
      ))}
    </datalist>
  );
}
