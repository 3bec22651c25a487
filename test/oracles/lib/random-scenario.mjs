// Random scenarios for the Raft core from a seed, in the language of the scenario files. They use only commands that
// both cores support.
import { createChance } from '../../lib/chance.mjs';

const NODES = 5;

/** The text of a scenario: some nodes, one of which campaigns, then a random mix of commands. */
export function randomScenario(seed) {
  const { below, pick, isHit } = createChance(seed);
  const node = () => 1 + below(NODES);
  const options = ['async-storage-writes', 'prevote', 'checkquorum', 'step-down-on-removal']
    .filter(() => isHit(0.3))
    .map((name) => `${name}=true`);
  if (isHit(0.2)) options.push('disable-conf-change-validation=true');
  if (isHit(0.3)) options.push(`inflight=${1 + below(3)}`);
  const isLeased = options.includes('checkquorum=true') && isHit(0.3);
  if (isLeased) options.push('read-only=lease-based');
  const voters = pick(['1', '1,2', '1,2,3', '1,2,3', '1,2,3,4,5']);
  const learners = voters === '1,2,3' && isHit(0.4) ? ' learners=(4)' : '';

  const changes = () =>
    Array.from({ length: 1 + below(3) }, () => `${pick(['v', 'v', 'l', 'r', 'u'])}${node()}`).join(' ');
  // Followers wait for a random time; where it matters, the scenario sets it.
  const ticks = (command) => {
    const id = node();
    return [`set-randomized-election-timeout ${id} timeout=${3 + below(3)}`, `${command} ${id}`];
  };
  const commands = [
    () => [`campaign ${node()}`],
    () => [`propose ${node()} ${pick(['a', 'bb', 'ccc'])}`],
    () => [`propose ${node()} ${pick(['a', 'bb', 'ccc'])}`],
    () => [`propose-conf-change ${node()} v1=true\n${pick(['v', 'l', 'r', 'u'])}${node()}`],
    () => [`propose-conf-change ${node()} transition=${pick(['auto', 'implicit', 'explicit'])}\n${changes()}`],
    () => [`propose-conf-change ${node()}`],
    () => [`process-ready ${node()}`],
    () => [`deliver-msgs ${node()}`],
    () => [`deliver-msgs drop=(${node()})`],
    () => [`stabilize ${node()} ${node()}`],
    () => ['stabilize'],
    () => ['stabilize'],
    () => ticks('tick-heartbeat'),
    () => ticks('tick-election'),
    () => [`transfer-leadership from=${node()} to=${node()}`],
    () => [`forget-leader ${node()}`],
    () => [`report-unreachable ${node()} ${node()}`],
    () => [`send-snapshot 1 ${node()}`],
    () => [`process-append-thread ${node()}`],
    () => [`process-apply-thread ${node()}`],
    () => [`status ${node()}`],
    () => ['raft-state'],
    () => [`raft-log ${node()}`],
  ];
  const all = [
    `add-nodes ${NODES} voters=(${voters})${learners} index=${2 + below(5)} ${options.join(' ')}`,
    'campaign 1',
    'stabilize',
  ];
  while (all.length < 35) all.push(...pick(commands)());
  return all.map((command) => `${command}\n----\n`).join('\n');
}
