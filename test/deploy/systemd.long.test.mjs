/** Types the lines for systemd in docs/production.md on a machine with a real systemd, and checks the promises. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commandLines, FOR_SYSTEMD } from '../docs/command-lines.mjs';
import { executable } from '../lib/executable.mjs';
import { SystemdMachine, systemdProblem } from './lib/systemd-machine.mjs';

/** The state of the unit after each exit code. */
const AFTER = { 0: 'dead', 3: 'auto-restart', 4: 'auto-restart', 5: 'auto-restart', 6: 'failed', 70: 'auto-restart' };

const skip = await systemdProblem();
test('the package runs with systemd, as the docs say', { skip }, (t) => followDocs(t));
test('the executable runs with systemd, as the docs say', { skip }, async (t) => followDocs(t, await executable()));

async function followDocs(t, file) {
  const server = new SystemdMachine();
  t.after(() => server.close());
  await server.start(file);
  const state = () => server.until('systemctl show kvorum --value -p SubState', /^(dead|failed|auto-restart)$/);

  await server.run("echo 'dataDir: /var/lib/kvorum' > /etc/kvorum.yaml");
  const lines = commandLines().filter(({ name }) => FOR_SYSTEMD.test(name));
  for (const { command } of lines.slice(0, -1)) await server.run(command);
  const journalShows = server.follow(lines.at(-1).command);

  await t.test('the node serves, logs to the journal, and keeps its data as its own user', async () => {
    await journalShows(/ kvorum\[\d+\]: .*"role":"leader"/);
    await server.run('kvorum put hello world');
    assert.equal(await server.run('kvorum get hello'), 'world');
    assert.equal(await server.run('stat -c "%U %a" /var/lib/kvorum /var/lib/kvorum/wal'), 'kvorum 700\nkvorum 700');
    assert.match(await server.run('systemctl show multi-user.target -p Wants'), /kvorum\.service/);
  });

  await t.test('a killed node is restarted, and has its data', async () => {
    await server.run('systemctl kill --signal=SIGKILL kvorum');
    await journalShows(/node started/);
    await server.until('kvorum get hello', /^world$/);
  });

  await t.test('a stop ends it cleanly', async () => {
    await server.run('systemctl stop kvorum');
    assert.equal(await state(), 'dead');
    assert.match(await server.run('systemctl show kvorum -p ExecStart'), /code=exited ; status=0\b/);
  });

  await t.test('a node with a wrong configuration says why, and is not restarted', async () => {
    await server.run('echo "hartbeatMs: 50" >> /etc/kvorum.yaml && systemctl start kvorum');
    assert.equal(await state(), 'failed');
    await journalShows(/hartbeatMs/);
  });

  await t.test('the start fails if the command is not installed', async () => {
    await server.run('rm /usr/local/bin/kvorum && ! systemctl start kvorum && systemctl stop kvorum');
  });

  await t.test('other exit codes lead to a restart, unless the node has left or its data is damaged', async () => {
    // The command waits for a line before it exits. If it exited at once, systemd could count the start as failed.
    await server.run('mkfifo -m 666 /run/exit');
    for (const [code, expected] of Object.entries(AFTER)) {
      await server.run(
        `printf '#!/bin/sh\\nread line </run/exit\\nexit ${code}' | install /dev/stdin /usr/local/bin/kvorum`,
      );
      // systemd refuses more than five starts in ten seconds.
      await server.run('systemctl reset-failed kvorum && systemctl restart kvorum && echo >/run/exit');
      assert.equal(await state(), expected, `after exit code ${code}`);
    }
  });
}
