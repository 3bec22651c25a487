/** A real node with users, which a test manages over HTTP as root. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { ClientOptions } from '../base/options.js';
import type { Client } from '../client.js';
import { connect } from '../connect.js';

const ROOT_PASSWORD = 'root-password';

export interface Grant {
  readonly access: 'read' | 'write' | 'readwrite';
  readonly keyspace?: string;
  readonly prefix?: string;
  readonly key?: string;
}

export function rightsOf(t: TestContext, address: string | undefined) {
  const authorization = `Basic ${btoa(`root:${ROOT_PASSWORD}`)}`;
  const send = async (method: string, path: string, body?: object): Promise<string> => {
    const request = { method, headers: { authorization }, body: JSON.stringify(body) ?? null };
    const response = await fetch(`http://${address}/auth/${path}`, request);
    const text = await response.text();
    assert.ok(response.ok, `${path}: ${text}`);
    return text;
  };
  const post = (path: string, body: object = {}): Promise<string> => send('POST', path, body);
  return {
    post,
    remove: (path: string) => send('DELETE', path),
    enable: () => post('enable', { password: ROOT_PASSWORD }),
    /** Creates a user with a role of the same name. Without a password, the user gets a token. */
    async addUser(user: string, grants: readonly Grant[], password?: string): Promise<ClientOptions> {
      await post('roles', { name: user });
      for (const grant of grants) await post(`roles/${user}/grant`, grant);
      await post('users', { name: user, password, roles: [user] });
      if (password !== undefined) return { user, password };
      return { token: String(JSON.parse(await post('tokens', { name: user, user })).token) };
    },
    async connect(options: ClientOptions): Promise<Client> {
      const client = await connect(address, options);
      t.after(() => client.close());
      return client;
    },
  };
}
