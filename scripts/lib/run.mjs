// Runs child processes for the scripts and collects their output.
import { spawn } from 'node:child_process';
import { basename, dirname, join } from 'node:path';
import { root } from './root.mjs';

/**
 * Runs a Node script or a program and collects its output.
 * @returns {Promise<{ code: number, output: string, seconds: number }>} never rejects; the code is 127 if the program
 * can't be started
 */
export function run(command, args, options = {}) {
  const started = performance.now();
  return new Promise((resolve) => {
    const child = spawn(command, args, { cwd: root, stdio: ['ignore', 'pipe', 'pipe'], ...options });
    let output = '';
    const collect = (chunk) => {
      output += chunk;
    };
    child.stdout.setEncoding('utf8').on('data', collect);
    child.stderr.setEncoding('utf8').on('data', collect);
    const finish = (code) => resolve({ code, output, seconds: (performance.now() - started) / 1000 });
    child.on('error', (error) => {
      output += `${error.message}\n`;
      finish(127);
    });
    child.on('close', (code) => finish(code ?? 1));
  });
}

/** Like {@link run}, but resolves with the output, and rejects unless the exit code is 0. */
export async function mustRun(command, args, options) {
  const { code, output } = await run(command, args, options);
  if (code !== 0) throw new Error(`${basename(command)} ${args.join(' ')}: exit code ${code}\n${output.trim()}`);
  return output;
}

/** Arguments that run the JavaScript command of an installed package with this Node, on any platform. */
export function tool(...path) {
  return join(root, 'node_modules', ...path);
}

/** How to run npm: the one that runs this script, or else the one next to this Node or in the PATH. */
export function npmCommand() {
  const path = process.env.npm_execpath ?? '';
  if (path.endsWith('npm-cli.js')) return { command: process.execPath, prefix: [path] };
  if (process.platform !== 'win32') return { command: 'npm', prefix: [] };
  // This is what npm.cmd runs. That file needs a shell, and cross-spawn may not be installed yet.
  return { command: process.execPath, prefix: [join(dirname(process.execPath), 'node_modules/npm/bin/npm-cli.js')] };
}

/** Runs npm as in an application's folder; it must succeed. */
export function npm(args, cwd) {
  const { command, prefix } = npmCommand();
  // The npm that runs this script passes on settings from the repository's .npmrc, which applications don't have.
  const env = { ...process.env, npm_config_ignore_scripts: undefined };
  return mustRun(command, [...prefix, ...args, '--no-audit', '--no-fund'], { cwd, env });
}
