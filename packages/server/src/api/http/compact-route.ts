/** `POST /compact?revision=N`: removes versions older than a revision. */
import { operations } from '../../service/operations.js';
import { invalidWith } from './invalid.js';
import { parseRevision } from './query.js';
import { route } from './route.js';

const PATH = '/compact';
const parameters = { revision: parseRevision };

export const compactRoute = route(
  { name: 'compact', methods: ['POST'], path: PATH, parameters, access: 'operate', ports: 'client', hint: PATH },
  async (exchange, query) => {
    if (query.revision === undefined) {
      const allowed = 'the oldest revision to keep';
      throw invalidWith('revision', `missing query parameter revision: ${allowed}`, allowed);
    }
    const { compactRevision, revision } = await exchange.execute(operations.compact, { revision: query.revision });
    exchange.sendJson(200, { compactRevision, revision });
  },
);
