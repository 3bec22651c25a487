/** Reads the strings of a running Redis with SCAN, over version 2 of its protocol. That is not a snapshot. */
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { requestBytesMax } from '@kvorum/protocol';
import { badInput, type Entries, type Entry, type Report, shown } from './entry.js';
import { ANSWER_MS, type SourceServer } from './server-address.js';

const SCAN_KEYS = 1000;
const BATCH_BYTES = 1024 * 1024;
const LINE_BYTES_MAX = 4096;
/** What PTTL answers for a key that does not exist. */
const NO_KEY = '-2';
const TOO_LARGE = new Error(`a reply has more than ${requestBytesMax} bytes`);

/** Numbers and words are strings. An error is a value, because replies to the following commands come after it. */
type Reply = Buffer | string | Error | null | Reply[];

export async function* readRedis(server: SourceServer, prefix: Buffer, report: Report): Entries {
  const redis = new Connection(server);
  try {
    const { user, password, database } = server;
    if (user !== '' || password !== '') await redis.ask('AUTH', ...(user === '' ? [] : [user]), password);
    if (database !== '0') await redis.ask('SELECT', database);
    await noteOtherKeys(redis, database, report);
    const pattern = `${prefix.toString().replace(/[\\*?[\]]/g, '\\$&')}*`;
    let cursor = '0';
    do {
      const page = await redis.ask('SCAN', cursor, 'MATCH', pattern, 'COUNT', String(SCAN_KEYS));
      const [next, keys] = Array.isArray(page) ? page : [];
      if (!Buffer.isBuffer(next) || !Array.isArray(keys)) throw new Error('the reply to SCAN is not that of Redis');
      yield* entriesOf(
        redis,
        keys.filter((key) => Buffer.isBuffer(key)),
        report,
      );
      cursor = next.toString();
    } while (cursor !== '0');
  } finally {
    redis.close();
  }
}

/** INFO is only for these notes, so a user without the right to it can still copy. */
async function noteOtherKeys(redis: Connection, database: string, { note }: Report): Promise<void> {
  redis.send([['INFO']]);
  const reply = await redis.reply();
  const info = Buffer.isBuffer(reply) ? reply.toString() : '';
  if (info.includes('cluster_enabled:1')) note('this is one node of a Redis Cluster; import each of its primaries');
  for (const [, other] of info.matchAll(/^db(\d+):/gm)) {
    if (other !== database) note(`database ${other} has keys, too; to import it, end the address with /${other}`);
  }
}

async function* entriesOf(redis: Connection, keys: readonly Buffer[], { skip }: Report): Entries {
  redis.send(keys.flatMap((key) => ['GET', 'PTTL', 'TYPE'].map((command) => [command, key])));
  // Replies may wait for this reader, so their times count from here.
  const askedMs = Date.now();
  let entries: Entry[] = [];
  let bytes = 0;
  for (const key of keys) {
    const value = await redis.reply().catch((error: unknown) => {
      throw error === TOO_LARGE
        ? badInput(undefined, `the value of ${shown(key)} is too large; allowed with its key: ${requestBytesMax} bytes`)
        : error;
    });
    const [ttl, type] = [checked(await redis.reply()), checked(await redis.reply())];
    if (value instanceof Error && value.message.startsWith('WRONGTYPE')) skip(`type:${String(type)}`);
    else if (Buffer.isBuffer(value) && ttl !== NO_KEY) {
      entries.push({ key, value, expiresAtMs: Number(ttl) < 0 ? undefined : askedMs + Number(ttl) });
      bytes += value.length;
    } else checked(value);
    if (bytes < BATCH_BYTES) continue;
    yield entries;
    [entries, bytes] = [[], 0];
  }
  yield entries;
}

function checked(reply: Reply): Reply {
  if (reply instanceof Error) throw reply;
  return reply;
}

class Connection {
  readonly #socket: Socket;
  readonly #chunks: AsyncIterator<Buffer>;
  #unread: Buffer = Buffer.alloc(0);

  constructor({ host, port, tls }: SourceServer) {
    const socket = tls === undefined ? connect({ host, port }) : connectTls({ host, port, ...tls });
    socket.setTimeout(ANSWER_MS, () => socket.destroy(new Error(`no answer within ${ANSWER_MS / 1000} s`)));
    this.#socket = socket;
    this.#chunks = socket[Symbol.asyncIterator]();
  }

  send(commands: readonly (readonly (string | Buffer)[])[]): void {
    const bulk = (word: string | Buffer): string =>
      `$${Buffer.byteLength(word)}\r\n${Buffer.from(word).toString('latin1')}\r\n`;
    this.#socket.write(commands.map((words) => `*${words.length}\r\n${words.map(bulk).join('')}`).join(''), 'latin1');
  }

  async ask(...words: readonly string[]): Promise<Reply> {
    this.send([words]);
    return checked(await this.reply());
  }

  async reply(): Promise<Reply> {
    while (!this.#unread.includes('\r\n') && this.#unread.length < LINE_BYTES_MAX) await this.#receive();
    const line = this.#take(Math.max(0, this.#unread.indexOf('\r\n'))).toString();
    const [kind, text] = [line.charAt(0), line.slice(1)];
    if (kind === '+' || kind === ':') return text;
    if (kind === '-') return new Error(text);
    if (!/^[$*](-1|\d+)$/.test(line)) throw new Error('the answer is not that of Redis');
    const length = Number(text);
    if (length < 0) return null;
    if (length > requestBytesMax) throw TOO_LARGE;
    if (kind === '*') {
      const items: Reply[] = [];
      while (items.length < length) items.push(await this.reply());
      return items;
    }
    while (this.#unread.length < length + 2) await this.#receive();
    return this.#take(length);
  }

  close(): void {
    this.#socket.destroy();
  }

  /** Also drops the line end after these bytes. */
  #take(length: number): Buffer {
    const bytes = this.#unread.subarray(0, length);
    this.#unread = this.#unread.subarray(length + 2);
    return bytes;
  }

  async #receive(): Promise<void> {
    const chunk = await this.#chunks.next();
    if (chunk.done === true) throw new Error('the server closed the connection');
    this.#unread = Buffer.concat([this.#unread, chunk.value]);
  }
}
