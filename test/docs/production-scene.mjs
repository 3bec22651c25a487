/**
 * Follows the checklist of docs/production.md on three machines, from a fourth, and then the steps of docs/security.md
 * for a new authority and a lost laptop. These machines have no systemd, which another test covers.
 */
import assert from 'node:assert/strict';
import { copyFileSync, linkSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { root } from '../../scripts/lib/root.mjs';
import { untilAlerts } from './alerts.mjs';
import { PROGRAMS } from './machine.mjs';
import { snippetsOf } from './snippets.mjs';
import { runStep } from './steps.mjs';

const HOSTS = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const DENIED = 9;
const [, CONFIG] = /```yaml\n(.*?)```/s.exec(readFileSync(join(root, 'docs/production.md'), 'utf8'));
/** True here, where a machine has one disk. */
const SAME_DISK = /^all nodes: .*backup.* disk/;

export const productionScenes = {
  async 'from three open nodes to production, a new authority and a lost laptop'(docs) {
    const site = await openSite(docs);
    for (const step of [startOpen, close, addApplication, backUp, tryFailure, replaceAuthority, loseLaptop]) {
      await step(site);
      await hasHealth(site, [], step === startOpen ? /^all nodes: rights are off, so anybody/ : SAME_DISK);
      if (step === startOpen || step === loseLaptop) await untilAlerts(site.own, HOSTS, []);
    }
    assert.equal(await site.own.run('kvorum get early'), 'data');
    await Promise.all(site.nodes.map((node) => node.stop()));
  },
};

export const largeScenes = {
  async 'a new cluster with two nodes on each machine'(docs) {
    const site = await openSite(docs);
    const { own, nodes, line } = site;
    await install(site, `${CONFIG}memoryBytes: 6GiB\n`);
    await Promise.all(nodes.map((node) => node.start()));
    await signIn(site);
    const others = [];
    for (const { machine } of nodes) {
      const second = line('large: kvorum serve').replace('/etc/', '').replaceAll('10.0.0.1', machine.host);
      others.push(await machine.open(second, /is ready/));
    }
    await site.type('large: kvorum keyspace create');
    // A busy host can cause warnings, and with them exit code 1.
    const health = await own.until('kvorum health || true', /^6 +ready.*survives the failure of any one zone/ms);
    assert.doesNotMatch(health, /has the majority/);
    await Promise.all([...nodes, ...others].map((node) => node.stop()));
  },
};

/** The variable EXECUTABLE names the file. Only the application has Node.js. */
export const executableScenes = {
  async 'a killed leader, an encrypted backup, and a change to the package and back'(docs) {
    const site = await openSite(docs);
    const { own, nodes } = site;
    const file = join(own.data, 'executable');
    copyFileSync(process.env.EXECUTABLE, file);
    for (const machine of [own, ...nodes.map((node) => node.machine)]) {
      const bin = join(machine.data, 'bin');
      mkdirSync(bin);
      linkSync(file, join(bin, 'kvorum'));
      for (const name of PROGRAMS) symlinkSync(`/bin/${name}`, join(bin, name));
      machine.env.PATH = '/data/bin';
      await machine.run('command -v node', { code: 1 });
    }
    await install(site, CONFIG);
    await Promise.all(nodes.map((node) => node.start()));
    for (const step of [signIn, addApplication, backUp, killLeaders, restoreEncrypted, changeForm]) {
      await step(site);
      await hasHealth(site, [], SAME_DISK);
    }
    await Promise.all(nodes.map((node) => node.stop()));
  },
};

/** Follows the application's `connect`. It ends at the first failed call, and checks that each call counted once. */
const LOAD = `
const read = async () => Number((await kv.get('count'))?.text() ?? 0);
const before = await read();
let calls = 0;
let isStopped = false;
process.on('SIGINT', () => (isStopped = true));
await Promise.all(Array.from({ length: 8 }, async () => {
  while (!isStopped) {
    await kv.increment('count');
    if (++calls % 100 === 0) console.log('calls', calls);
  }
}));
const counted = (await read()) - before;
if (counted !== calls) throw new Error(calls + ' calls have counted to ' + counted);
await kv.close();
`;

/** Runs `work` under that load. Its argument waits until the load has made further calls. */
async function underLoad({ own }, work) {
  own.write('load.mjs', snippetsOf('production')[0].code.split('await kv.set')[0] + LOAD);
  const load = await own.open('/opt/bin/node load.mjs', /^calls/m);
  await work(() => load.prints(new RegExp(`^calls ${(load.output.split('\n').length + 2) * 100}$`, 'm')));
  await load.stop();
}

/** Kills the leader of the application's keyspace, and then that of `default`, which has the rights. */
function killLeaders(site) {
  const { own, nodes } = site;
  return underLoad(site, async (goesOn) => {
    for (const keyspace of ['shop', 'default']) {
      const leads = `curl -fsS $host:2381/metrics | grep '^kvorum_shard_is_leader.*"${keyspace}".* 1$' >/dev/null`;
      const host = await own.until(`for host in ${HOSTS.join(' ')}; do ${leads} && echo $host; done; true`, /^10/);
      const leader = nodes[HOSTS.indexOf(host.split('\n')[0])];
      process.kill(-leader.process.pid, 'SIGKILL');
      await leader.process.ended;
      await goesOn();
      await leader.start();
      await hasHealth(site, [], SAME_DISK);
    }
  });
}

/** The steps of docs/backups.md. */
async function restoreEncrypted(site) {
  const { own, nodes, copy } = site;
  const identity = await generateIdentity();
  own.write('backup.key', identity, 0o600);
  const count = await own.run('kvorum get count --keyspace shop');
  await own.run(`kvorum backup all.backup.age --recipient ${await identityToRecipient(identity)}`);
  await own.run('kvorum del count --keyspace shop');
  await own.run('kvorum backup fetch all.backup.age all.backup --identity backup.key');
  await Promise.all(nodes.map((node) => node.stop()));
  for (const { machine } of nodes) await machine.run('mv /var/lib/kvorum /var/lib/lost');
  copy('all.backup', 'all.backup');
  await nodes[0].machine.run('kvorum restore /etc/kvorum/all.backup --data-dir /var/lib/kvorum');
  for (const node of nodes) await node.start();
  await own.until(site.line('production: kvorum login'));
  await own.run('kvorum keyspace restore all.backup');
  assert.equal(await own.run('kvorum get count --keyspace shop'), count);
}

function changeForm(site) {
  return underLoad(site, async (goesOn) => {
    for (const [PATH, version] of [
      ['/opt/bin', /^\S+$/],
      ['/data/bin', /\(Node\.js /],
    ]) {
      for (const node of site.nodes) {
        await node.stop();
        node.machine.env.PATH = PATH;
        assert.match(await node.machine.run('kvorum --version'), version);
        await node.start();
        await site.own.until(`curl -fsS ${node.machine.host}:2381/readyz`);
        await goesOn();
      }
    }
  });
}

async function startOpen({ own, nodes }) {
  const open = `${CONFIG.replace(/^(tls|peerTls|gossipKeys|rootPassword|backup).*\n/gm, '')}trustNetwork: true\n`;
  for (const node of nodes) node.configure(open);
  await Promise.all(nodes.map((node) => node.start()));
  own.env.KVORUM_ENDPOINTS = HOSTS.join();
  await own.until('curl -fsS -X PUT 10.0.0.1:2379/kv/early -d data');
}

async function close(site) {
  const { nodes, line } = site;
  await install(site, CONFIG);
  await Promise.all(nodes.map(({ machine }) => machine.run(line('tls: kvorum config').replace('/etc/', ''))));
  for (const verb of ['stop', 'start'])
    await Promise.all(nodes.map((node) => node.systemctl(line(`tls: systemctl ${verb}`))));
  await signIn(site);
}

async function install({ nodes, type, copy }, config) {
  await type('production: kvorum certs');
  await type('production: (umask 077; kvorum gossip-keys');
  for (const name of ['ca.crt', 'gossip.keys', 'root.password', 'node-N.crt', 'node-N.key'])
    copy(`certs/${name}`, name);
  for (const node of nodes) node.configure(config);
}

async function signIn({ own, line, type }) {
  await own.until(line('production: curl'));
  await type('production: export');
  await own.until(line('production: kvorum login'));
  await own.until(`${line('production: kvorum health')} || true`, /survives the failure of any one zone/);
  assert.match(await own.run('curl -sS --cacert certs/ca.crt https://10.0.0.2:2379/kv/early'), /UNAUTHENTICATED/);
}

async function addApplication({ own, type }) {
  for (const step of ['keyspace alter default', 'keyspace create shop', 'role add', 'role grant', 'user add'])
    await type(`production: kvorum ${step}`);
  await type('production: (umask 077; kvorum token');
  own.write('app.mjs', snippetsOf('production')[0].code);
  await own.run('mkdir node_modules && ln -s /app node_modules/kvorum && /opt/bin/node app.mjs');
}

async function backUp({ own, type }) {
  for (const host of HOSTS)
    await own.until(`curl -fsS ${host}:2381/metrics | grep ^kvorum_backup_last_success`, / [1-9]/);
  await type('production: kvorum backup first');
  assert.match(await type('production: kvorum backup verify'), /shop/);
}

async function tryFailure(site) {
  const { own, nodes, line } = site;
  await own.until(line('production: kvorum can-stop'));
  process.kill(-nodes[0].process.pid, 'SIGKILL');
  await nodes[0].process.ended;
  await own.run('node app.mjs');
  await hasHealth(site, ['NODE_DOWN', 'REPLICA_MISSING'], /^nodes \d and \d: .*backup.* disk/);
  await untilAlerts(own, HOSTS.slice(1), ['KvorumNodeMissing', 'KvorumReplicasMissing']);
  await nodes[0].start();
  await own.until(line('production: curl'));
}

async function replaceAuthority(site) {
  const { own, nodes, line, type, copy } = site;
  const loaded = async (port, times) => {
    const pattern = new RegExp(`(?:^(?=.*new certificates loaded).*${port}[^]*?){${times}}`, 'm');
    await Promise.all(nodes.map((node) => node.process.prints(pattern)));
  };
  for (const step of ['cp', 'kvorum certs ca', 'cat', 'export KVORUM_CA=both']) await type(`authority: ${step}`);
  copy('both.crt', 'ca.crt');
  await loaded('peer', 1);
  await hasHealth(site, [], SAME_DISK);

  await type('authority: kvorum certs create');
  for (const name of ['node-N.crt', 'node-N.key']) copy(`certs/${name}`, name);
  await Promise.all([loaded('peer', 2), loaded('client', 1)]);
  await hasHealth(site, [], SAME_DISK);
  await own.run('node app.mjs');
  await own.run('curl -sS --cacert certs/ca-old-1.crt https://10.0.0.1:2379/livez', { code: 60 });

  copy('certs/ca.crt', 'ca.crt');
  await type('authority: export KVORUM_CA=certs');
  // From this restart on, clients need a certificate, so that the laptop has one to lose.
  await own.run('kvorum certs create --client admin --client ada');
  Object.assign(own.env, { KVORUM_CERT: 'certs/admin.crt', KVORUM_KEY: 'certs/admin.key' });
  for (const node of nodes) {
    node.configure(`${CONFIG}tlsClientCa: /etc/kvorum/ca.crt\n`);
    await node.systemctl(line('authority: systemctl'));
    await own.until(`${line('authority: kvorum health')} || true`, /survives the failure of any one zone/);
  }
}

async function loseLaptop({ own, type }) {
  await own.run('kvorum role add readers && kvorum role grant readers read --all');
  await own.run('echo hers > ada.password; kvorum user add ada --role readers < ada.password');
  await own.run('kvorum token create laptop --for ada > ada.token');
  const as = (user, home) => `HOME=/data/${home} KVORUM_CERT=certs/${user}.crt KVORUM_KEY=certs/${user}.key kvorum`;
  await own.run(`${as('ada', 'signed-in')} login ada < ada.password`);
  const ways = (command) => [
    `${as('ada', 'laptop')} ${command} -e ${HOSTS[0]}`,
    `${as('ada', 'signed-in')} ${command} -e ${HOSTS[1]}`,
    `${as('ada', 'laptop')} ${command} -e ${HOSTS[2]} --token-file ada.token`,
    `${as('ada', 'laptop')} ${command} --user ada --password-file ada.password`,
  ];
  const watches = await Promise.all(ways('watch early').map((command) => own.open(command, /watching/)));

  assert.match(await type('laptop: kvorum user show'), /readers/);
  await type('laptop: kvorum user delete');
  await Promise.all(watches.map((watch) => watch.endsWith(DENIED)));
  await type('laptop: kvorum user add', 'echo another | ');
  await type('laptop: kvorum certs');
  assert.match(await type('laptop: kvorum role show'), /abilities: -\ngrants: -/);
  await Promise.all(ways('get early').map((command) => own.run(command, { code: DENIED })));
  assert.equal(await own.run(`${as('ada-2', 'new-laptop')} get early`), 'data');
}

/** Waits until `health` has exactly these codes. It must then have this one suggestion, and the right exit code. */
function hasHealth({ own }, codes, suggestion) {
  return runStep(`kvorum health, until it has exactly the codes [${codes.join(', ')}]`, async () => {
    for (;;) {
      const exitCode = await own.start('kvorum health --json > health.json').ended;
      const json = readFileSync(join(own.data, 'health.json'), 'utf8');
      if (json === '') continue;
      const { problems, suggestions, toleratedFailures } = JSON.parse(json);
      console.error(problems, suggestions);
      // A busy host can cause this one at any time.
      const found = problems.map(({ code }) => code).filter((code) => code !== 'SLOW_DISK');
      if (found.join() !== codes.join() || toleratedFailures !== (codes.length === 0 ? 1 : 0)) continue;
      assert.deepEqual([exitCode, suggestions.length], [problems.length === 0 ? 0 : 1, 1]);
      return assert.match(suggestions[0], suggestion);
    }
  });
}

/** The operator's own machine, and three for nodes. */
async function openSite({ machine, line }) {
  const own = await machine('10.0.0.9');
  const nodes = [];
  for (const [at, host] of HOSTS.entries()) nodes.push(new Service(await machine(host), at + 1));
  /** Runs a line of the docs on the own machine. What it exports stays. */
  const type = (beginning, before = '') => {
    const command = line(beginning);
    if (command.startsWith('export '))
      for (const [, name, value] of command.matchAll(/(\w+)=(\S+)/g)) own.env[name] = value;
    return own.run(before + command);
  };
  /** Copies a file to /etc/kvorum on each node. `N` stands for the node's number. */
  const copy = (path, name) => {
    for (const node of nodes) {
      const [from, to] = [path, name].map((text) => text.replace('N', node.number));
      node.machine.write(`etc/kvorum/${to}`, readFileSync(join(own.data, from)), 0o600);
    }
  };
  return { own, nodes, line, type, copy };
}

/** A node, as systemd would run it. */
class Service {
  process;

  constructor(machine, number) {
    this.machine = machine;
    this.number = number;
  }

  /** @param yaml as for the first node */
  configure(yaml) {
    this.machine.write('kvorum.yaml', yaml.replace(/(?<=-)1|1(?=:)/g, this.number));
  }

  async systemctl(line) {
    const [, verb] = /^systemctl (stop|start|restart) kvorum$/.exec(line) ?? assert.fail(line);
    if (verb !== 'start') await this.stop();
    if (verb !== 'stop') await this.start();
  }

  async start() {
    this.process = await this.machine.open('kvorum serve --config kvorum.yaml', /has started|is ready/);
  }

  stop() {
    return this.process.stop();
  }
}
