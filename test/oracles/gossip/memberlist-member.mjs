// HashiCorp's memberlist as a member of a mixed cluster, with the program in ../memberlist-peer.
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { endProcess } from './end-process.mjs';
import { News } from './news.mjs';

/** Starts a member on a free port. `kill` ends it and is idempotent. */
export async function startMemberlist(program, name, { timings, keys = [], label = '' }) {
  const settings = {
    Name: name,
    Label: label,
    Meta: '',
    Keys: keys,
    ProbeIntervalMs: timings.probeIntervalMs,
    ProbeTimeoutMs: timings.probeTimeoutMs,
    GossipIntervalMs: timings.gossipIntervalMs,
    SuspicionMult: timings.suspicionMult,
  };
  const child = spawn(program, [JSON.stringify(settings)], { stdio: ['pipe', 'pipe', 'inherit'] });
  child.stdin.on('error', () => undefined);
  const news = new News();
  createInterface({ input: child.stdout }).on('line', (line) => {
    const { event, node, text, port, error } = JSON.parse(line);
    news.add({ type: event, node, meta: text ?? '', text, port, error });
  });
  const { port } = await news.until({ type: 'started' });
  const send = async (command) => {
    const sinceMs = performance.now();
    child.stdin.write(`${JSON.stringify(command)}\n`);
    const { error } = await news.until({ type: 'done', text: command.Do }, { sinceMs });
    if (error !== undefined) throw new Error(`${name} ${command.Do}: ${error}`);
  };
  const kill = () => endProcess(child);
  return {
    name,
    port,
    news,
    kill,
    join: (ports) => send({ Do: 'join', To: ports.map((each) => `127.0.0.1:${each}`) }),
    setMeta: (text) => send({ Do: 'meta', Text: text }),
    say: (text) => send({ Do: 'tell', Text: text }),
    key: (step, key) => send({ Do: `${step}Key`, Text: key }),
    leave: async () => {
      await send({ Do: 'leave', Timed: 5000 });
      await kill();
    },
  };
}
