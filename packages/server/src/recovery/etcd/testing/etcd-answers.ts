/** The questions that both etcd and a restored node answer about the data of `scripts/make-etcd-fixture.mjs`. */
import { linesOf, post, type Reachable, send } from '../../../api/etcd/testing/gateway-client.js';

export const PASSWORDS = { root: 'secret', 'system:änn': 'pä:ß', web: 'w'.repeat(72), certified: '' };
export const LAST_REVISION = 16;
const ALL = { key: 'AA==', range_end: 'AA==' };

export async function tokenOf(server: Reachable, name: string, password: string): Promise<string | undefined> {
  const { token } = (await post(server, 'auth/authenticate', { name, password })).body;
  return typeof token === 'string' ? token : undefined;
}

export async function answersOf(server: Reachable): Promise<readonly unknown[]> {
  const answers: unknown[] = [];
  const root = (await tokenOf(server, 'root', PASSWORDS.root)) ?? '';
  const ask = async (token: string | undefined, path: string, request: object): Promise<void> => {
    const { status, body } = await post(server, path, request, token);
    const { TTL: _, ...timeless } = body;
    answers.push([path, request, status === 200 ? timeless : body['message']]);
  };
  for (let revision = 5; revision <= LAST_REVISION; revision += 1) await ask(root, 'kv/range', { ...ALL, revision });
  for (const ID of ['-5', '7', '9223372036854775807']) await ask(root, 'lease/timetolive', { ID, keys: true });
  await ask(root, 'auth/user/list', {});
  await ask(root, 'auth/user/get', { name: 'system:änn' });
  await ask(root, 'auth/role/get', { role: 'team/app 100%' });
  for (const [name, password] of [...Object.entries(PASSWORDS), ['root', 'wrong']] as const) {
    const token = await tokenOf(server, name, password);
    for (const key of ['app/a', 'one', 'z']) await ask(token, 'kv/range', { key: btoa(key) });
  }
  const request = { create_request: { ...ALL, start_revision: 7 } };
  for await (const line of linesOf(await send(server, 'watch', request, { headers: { authorization: root } }))) {
    answers.push(...(JSON.parse(line).result.events ?? []));
    if (line.includes(`"${LAST_REVISION}"`) && line.includes(btoa('app/a'))) break;
  }
  return answers;
}
