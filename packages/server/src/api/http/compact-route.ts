/** `POST /compact?revision=N`: removes versions older than a revision. A sharded keyspace takes `cursor`. */
import { operations } from '../../service/operations/operations.js';
import { conflict } from '../../service/refused.js';
import { invalidWith } from './invalid.js';
import { parseRevision, parseText } from './query.js';
import { route } from './route.js';

const PATH = '/compact';
const parameters = { revision: parseRevision, cursor: parseText };

export const compactRoute = route(
  { name: 'compact', methods: ['POST'], path: PATH, parameters, access: 'operate', ports: 'client', hint: PATH },
  async (exchange, query) => {
    if (query.revision !== undefined && query.cursor !== undefined) throw conflict('cursor', 'revision and cursor');
    if (query.revision === undefined && query.cursor === undefined) {
      const allowed = 'the oldest revision to keep';
      throw invalidWith('revision', `missing query parameter revision: ${allowed}`, allowed);
    }
    const { compactRevision, revision, cursor } = await exchange.execute(operations.compact, query);
    exchange.sendJson(200, { compactRevision, revision, cursor });
  },
);
