/** Shared by the scenes: a shell in a clone of the repository, as a reader of the docs has it, and clients. */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@kvorum/client';
import { root } from '../../../scripts/lib/root.mjs';
import { run } from '../../../scripts/lib/run.mjs';
import { KeyspaceLoad } from '../../cluster/lib/keyspace-load.mjs';
import { Load } from '../../cluster/lib/load.mjs';
import { Problems } from '../../failover/problems.mjs';
import { createChance } from '../../lib/chance.mjs';
import { TypedCommands } from './typed-commands.mjs';

const POLL_MS = 250;
/** Long, because everything takes many times as long on a busy machine. */
const PATIENCE_MS = 300_000;
/** Time limit for one shell command. Longer than the commands' own timeouts, whose errors are more informative. */
const COMMAND_SECONDS = 600;
const SERVICE = 'kvorum.default.svc:2379';
const KEYSPACE_BYTES = 4_000_000;
const DOCS = join(root, 'docs/kubernetes.md');
/** Commands that need Docker, the one that the docs warn about, and those for other keyspaces in a recovery. */
const NOT_TYPED =
  /^(docker|kind|minikube) |^kubectl scale --replicas 0$| recover --save |^kvorum keyspace restore FILE /;

export class Story {
  typed = new TypedCommands(DOCS, { without: NOT_TYPED });
  #env;
  #clone;
  #oldClone;
  #logs;

  constructor({ node, old, folder, logs }) {
    this.node = node;
    this.#env = node.env;
    this.#logs = logs;
    this.#clone = makeClone(join(folder, 'new'), root);
    if (old === undefined) return;
    this.#oldClone = makeClone(join(folder, 'old'), old);
    // The old version's chart names its own image.
    const chart = join(this.#oldClone, 'deploy/helm/kvorum/Chart.yaml');
    writeFileSync(chart, readFileSync(chart, 'utf8').replace(/^appVersion: .*/m, 'appVersion: "0.0.9"'));
  }

  /** Runs a line of the docs; resolves with its output. `words`: replacements for words in capitals. */
  type(line, { words, isOld = false } = {}) {
    return this.shell(this.typed.take(line, words), { isOld });
  }

  /** Runs any line in the clone; it must succeed. */
  async shell(line, { isOld = false } = {}) {
    const { code, output } = await this.#run(line, isOld);
    assert.equal(code, 0, `$ ${line}\n${output}`);
    return output;
  }

  /** Node.js only prints a warning for some bugs, such as a timer without a limit. Checks the running pods. */
  async requireNoRuntimeWarning() {
    const pods = "-l 'app.kubernetes.io/component in (node,trial)' --field-selector status.phase=Running";
    const read = 'for pod in $pods; do kubectl logs $pod || exit; done';
    // Repeated, because a pod may be ending.
    const logs = await this.until(`pods=$(kubectl get pods -o name ${pods}) && ${read}`);
    assert.equal(/^\(node:.*/m.exec(logs)?.[0], undefined);
  }

  /** Creates or changes objects of Kubernetes. */
  apply(items) {
    writeFileSync(join(this.#clone, 'objects.json'), JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    return this.shell('kubectl apply -f objects.json');
  }

  /** Repeats a line until it succeeds and `isDone(output)`. */
  async until(line, isDone = () => true) {
    const untilMs = performance.now() + PATIENCE_MS;
    for (;;) {
      const { code, output } = await this.#run(line);
      if (code === 0 && isDone(output)) return output;
      assert.ok(performance.now() < untilMs, `not so within ${PATIENCE_MS / 1000} s\n$ ${line}\n${output}`);
      await sleep(POLL_MS);
    }
  }

  /** Waits until exactly these pods serve and match the StatefulSet. */
  async settled(pods) {
    await this.shell(`kubectl rollout status statefulset/kvorum --timeout=${PATIENCE_MS / 1000}s`);
    await this.until(
      "kubectl get pods -l 'app.kubernetes.io/name=kvorum,app.kubernetes.io/component!=test' --no-headers",
      (output) => {
        const lines = output.trim().split('\n');
        return lines.length === pods && lines.every((line) => /^kvorum-\d+ +1\/1 +Running /.test(line));
      },
    );
  }

  /** The members from `kvorum members --json`, by the number of their pod. */
  async members() {
    const { members } = JSON.parse(await this.until('kubectl exec kvorum-0 -- kvorum members --json'));
    return new Map(members.map((member) => [Number(/^kvorum-(\d+)\./.exec(member.peerAddress)[1]), member]));
  }

  /** Waits until exactly these pods are members, and `voters` of them vote. */
  async seated(pods, voters) {
    await this.until('kubectl exec kvorum-0 -- kvorum members --json', (output) => {
      const { members } = JSON.parse(output);
      return members.length === pods && members.filter(({ membership }) => membership === 'voter').length === voters;
    });
  }

  /** Runs clients in this namespace until `finish`. */
  async load(options) {
    const problems = new Problems();
    const load = await Load.start({
      ...{ target: SERVICE, options, problems, chance: createChance(1) },
      ...{ signal: new AbortController().signal, pausesMs: { writerMs: 20, readerMs: 20 } },
    });
    return {
      finish: async () => {
        const told = await load.finish();
        assert.ok(problems.isClean, problems.lines.join('\n'));
        return told;
      },
    };
  }

  /** Fills keyspaces, and runs a client on them until `finish`, which checks all keys and drops them. */
  async loadKeyspaces(names, options, target = SERVICE) {
    const client = await connect(target, options);
    const problems = new Problems();
    const lab = { problems, chance: createChance(1), signal: new AbortController().signal };
    const load = new KeyspaceLoad(lab, client, names);
    await load.fill(KEYSPACE_BYTES);
    await load.start();
    return {
      finish: async () => {
        await load.finish();
        const keys = await load.requireData(client);
        assert.ok(problems.isClean, [`all ${keys} keys are there, but:`, ...problems.lines].join('\n'));
        await client.close();
        for (const name of names) await this.shell(`kubectl exec kvorum-0 -- kvorum keyspace drop ${name} --yes`);
        return { calls: load.calls, keys };
      },
    };
  }

  /** Waits until no move is left, and the replicas of keyspaces are spread evenly over this many pods. */
  async spread(pods) {
    await this.until('kubectl exec kvorum-0 -- kvorum keyspace list --json', (output) => {
      const placed = JSON.parse(output).keyspaces.filter(({ name }) => name !== 'default');
      const shards = placed.flatMap((keyspace) => keyspace.shards);
      const isSettled = shards.every(({ replicas, missing }) => replicas.length === 3 && missing.length === 0);
      const holders = shards.flatMap(({ replicas }) => replicas);
      const counts = [...new Set(holders)].map((nodeId) => holders.filter((id) => id === nodeId).length);
      const isEven = counts.length === pods && Math.max(...counts) - Math.min(...counts) <= 1;
      return isSettled && isEven && placed.every(({ movesLeft }) => movesLeft === 0);
    });
  }

  file(name) {
    return readFileSync(join(this.#clone, name), 'utf8');
  }

  /** Saves the state of Kubernetes in the folder of logs. */
  async saveLogs() {
    const { output } = await this.#run(
      'kubectl get pods,pvc,jobs -o wide; kubectl get events --sort-by=.lastTimestamp | tail -n 40',
    );
    console.log(output);
    await this.#run(
      `for pod in $(kubectl get pods -o name); do kubectl logs $pod >${this.#logs}/$(basename $pod).log; kubectl logs $pod --previous >${this.#logs}/$(basename $pod)-before.log; done`,
    );
  }

  async #run(line, isOld = false) {
    // kubectl deletes the pods at once, but sometimes waits forever if new ones with the same names appear meanwhile.
    const command = line.startsWith('kubectl delete pod ') ? `timeout 60 ${line} || [ $? = 124 ]` : line;
    const options = { cwd: isOld ? this.#oldClone : this.#clone, env: this.#env };
    const { code, output } = await run('timeout', [String(COMMAND_SECONDS), 'sh', '-c', command], options);
    return { code, output: code === 124 ? `${output}\nnot finished within ${COMMAND_SECONDS} s\n` : output };
  }
}

/** A folder that looks like a built checkout to the commands, and where they may write files. */
function makeClone(folder, checkout) {
  mkdirSync(folder, { recursive: true });
  for (const name of ['node_modules', 'packages', 'package.json'])
    symlinkSync(join(checkout, name), join(folder, name));
  cpSync(join(checkout, 'deploy'), join(folder, 'deploy'), { recursive: true });
  return folder;
}
