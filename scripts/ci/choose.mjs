// Which parts `.ci/run` runs, and with which commands.
import { spawnSync } from 'node:child_process';
import { root } from '../lib/root.mjs';
import { OTHERS, parts } from './parts.mjs';

const all = Object.keys(parts);
export const extra = all.filter((name) => parts[name].isExtra);
export const usual = all.filter((name) => !extra.includes(name));

/** The names of the parts that these arguments ask for. Throws an error for users. */
export function chooseParts(words) {
  if (words.length === 0) return usual;
  const names = words.flatMap(partsNamed);
  // The whole Kubernetes test includes the short one.
  return [...new Set(names)].filter((name) => name !== 'kubernetes-short' || !names.includes('kubernetes'));
}

function partsNamed(word) {
  if (word === 'all') return all;
  if (word === 'extra') return extra;
  if (!all.includes(word)) throw new Error(`there is no part "${word}"`);
  return [word];
}

/** The part that runs a test file, by the path of its source. */
export function partOfTest(path) {
  if (path.includes('.slow.test.')) return 'slow';
  if (!path.includes('.long.test.')) return 'test';
  const starts = all.flatMap((name) => (parts[name].tests ?? []).map((start) => ({ name, start })));
  return starts.filter(({ start }) => path.startsWith(start)).sort((a, b) => b.start.length - a.start.length)[0].name;
}

/** The jobs of a workflow for these parts, each as the arguments of `.ci/run`. */
export function jobsOf(names) {
  return names.flatMap((name) => {
    const { shards } = parts[name];
    return shards === undefined
      ? [name]
      : Array.from({ length: shards }, (_, at) => `${name} --shard ${at + 1}/${shards}`);
  });
}

/**
 * Reads `I/N`, and returns a filter for a sorted list of test files. Neighbours cost about the same, so they go to
 * different shards. Throws an error for users.
 */
export function shardFilter(text) {
  const [, index, count] = /^([1-9]\d{0,2})\/([1-9]\d{0,2})$/.exec(text)?.map(Number) ?? [];
  if (index === undefined || index > count) throw new Error('--shard takes I/N, such as 2/4, with 1 <= I <= N <= 999');
  return (_path, at) => at % count === index - 1;
}

/** Each command is a program and its arguments. */
export function commandsOf(name, seed, shard) {
  const { tests, scenarios, scripts, isInMemory } = parts[name];
  const files = shard === undefined ? `--part ${name}` : `--part ${name} --shard ${shard}`;
  const lines = [...(tests === undefined ? [] : [`test --no-skips ${files}`]), ...(scripts?.(seed) ?? [])];
  if (scenarios !== undefined) {
    const others = all.filter((other) => other !== name);
    const named = others.flatMap((other) => parts[other].scenarios ?? []);
    const chosen = scenarios === OTHERS ? named.map((scenario) => `--skip ${scenario}`) : scenarios;
    const place = isInMemory ? ['--in-memory'] : [];
    // With less data, the writes during the moves would use up much of the limit for moved bytes.
    lines.push([`cluster-test --no-skips --seed ${seed} --megabytes 20`, ...place, ...chosen].join(' '));
  }
  return lines.map((line) => line.split(' ')).map(([script, ...args]) => ['npm', 'run', script, '--', ...args]);
}

/** Each change of the code draws another seed, and a change of the docs does not. */
export function seedOfCode(folder = root) {
  const options = { cwd: folder, encoding: 'utf8' };
  const { status, stdout, stderr, error } = spawnSync('git', ['rev-parse', 'HEAD:packages'], options);
  if (status !== 0) throw new Error(`git rev-parse failed: ${error?.message ?? stderr.trim()}`);
  return Number.parseInt(stdout.slice(0, 7), 16);
}
