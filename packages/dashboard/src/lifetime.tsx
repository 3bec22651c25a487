/** When a key expires: the time that is left, and the field to change it. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { AskError, askJson } from './ask.js';
import { duration } from './format.js';

/** A change of it. `text` is a time such as `30s`, or the id of a lease. */
export interface Lifetime {
  readonly kind: 'never' | 'ttl' | 'lease';
  readonly text: string;
}

/** For a PUT. Without a change, the key keeps what it has. */
export function queryOf(lifetime: Lifetime | undefined): string {
  if (lifetime === undefined) return '?ttl=keep';
  return lifetime.kind === 'never' ? '' : `?${lifetime.kind}=${encodeURIComponent(lifetime.text.trim())}`;
}

/** Undefined if the error is about something else. */
export function lifetimeProblemOf(error: unknown): string | undefined {
  if (!(error instanceof AskError)) return undefined;
  if (error.code === 'LEASE_NOT_FOUND') return 'There is no such lease. It may have expired.';
  if (error.field === 'lease') return 'Enter the id of a lease: a whole number.';
  return error.field === 'ttl' ? 'Enter a time with its unit, such as 30s, 10m, 12h or 7d.' : undefined;
}

interface TimeLeftProps {
  /** By `performance.now()`. */
  readonly endsAtMs: number;
  readonly onEnd: () => void;
}

export function TimeLeft({ endsAtMs, onEnd }: TimeLeftProps): JSX.Element {
  const [leftMs, setLeftMs] = useState(endsAtMs - performance.now());
  useEffect(() => {
    const look = (): void => setLeftMs(endsAtMs - performance.now());
    look();
    const timer = setInterval(look, 1_000);
    return () => clearInterval(timer);
  }, [endsAtMs]);
  const isOver = leftMs <= 0;
  useEffect(() => {
    if (isOver) onEnd();
  }, [isOver]);
  return <>{duration(Math.max(0, leftMs))}</>;
}

interface FieldProps {
  readonly lifetime: Lifetime | undefined;
  /** The key expires, as it is. */
  readonly isLimited: boolean;
  readonly problem: string | undefined;
  readonly onChange: (lifetime: Lifetime | undefined) => void;
}

export function LifetimeField({ lifetime, isLimited, problem, onChange }: FieldProps): JSX.Element {
  const kind = lifetime?.kind ?? (isLimited ? 'keep' : 'never');
  const choose = (chosen: string): void => {
    if (chosen === 'ttl' || chosen === 'lease') onChange({ kind: chosen, text: '' });
    else onChange(chosen === 'never' && isLimited ? { kind: 'never', text: '' } : undefined);
  };
  return (
    <div class="lifetime">
      <label>
        Expires{' '}
        <select value={kind} onChange={({ currentTarget }) => choose(currentTarget.value)}>
          {isLimited && <option value="keep">as before</option>}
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
          placeholder={lifetime.kind === 'ttl' ? 'such as 30s, 10m or 7d' : 'id of the lease'}
          list={lifetime.kind === 'lease' ? 'leases' : undefined}
          value={lifetime.text}
          onInput={({ currentTarget }) => onChange({ ...lifetime, text: currentTarget.value })}
        />
      )}
      {lifetime?.kind === 'lease' && <Leases />}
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

/** More would not help to choose. */
const LEASES_MAX = 100;

/** What can be entered as a lease. */
function Leases(): JSX.Element {
  const [leases, setLeases] = useState<readonly Lease[]>([]);
  useEffect(() => {
    // Without the list, an id can still be typed.
    askJson<{ readonly leases: readonly Lease[] }>('/leases').then(
      (told) => setLeases(told.leases.slice(0, LEASES_MAX)),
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
