/** HTTP over persistent connections, for a caller that must know whether a request without an answer was sent. */
import * as http from 'node:http';
import * as https from 'node:https';
import { createSecureContext } from 'node:tls';

/** Longer than a node's own timeout, so that its answer about the outcome arrives. */
const TIMEOUT_MS = 6000;
const AGENT = { keepAlive: true, maxFreeSockets: 256 };

export class HttpClient {
  /** Sent with every request. */
  headers = {};
  #agent = new http.Agent(AGENT);

  /** Later requests use TLS, and trust this authority. */
  useTls(ca) {
    this.#agent.destroy();
    this.#agent = new https.Agent({ ...AGENT, secureContext: createSecureContext({ ca }) });
  }

  /**
   * `where`: a loopback port, or `host:port`. Never rejects. `answer`: status, headers and the whole body. `notSent`:
   * there was no connection, so nothing can have happened. `noAnswer`: the connection ended or the time ran out, so
   * anything may have happened.
   */
  send(where, { method, path, headers = {}, body, timeoutMs = TIMEOUT_MS }) {
    return new Promise((resolve) => {
      const length = body === undefined ? {} : { 'Content-Length': body.length };
      const [host, port] = typeof where === 'number' ? ['127.0.0.1', where] : where.split(':');
      const agent = this.#agent;
      const options = { host, port, method, path, headers: { ...this.headers, ...headers, ...length }, agent };
      const request = (agent instanceof https.Agent ? https : http).request(options, (response) => {
        const chunks = [];
        response.on('data', (chunk) => chunks.push(chunk));
        response.on('error', () => finish({ kind: 'noAnswer' }));
        response.on('close', () => {
          if (!response.complete) return finish({ kind: 'noAnswer' });
          finish({
            kind: 'answer',
            status: response.statusCode,
            headers: response.headers,
            body: Buffer.concat(chunks),
          });
        });
      });
      const timer = setTimeout(() => request.destroy(new Error('no answer in time')), timeoutMs);
      const finish = (result) => {
        clearTimeout(timer);
        resolve(result);
      };
      // A refused connection is reported before anything was sent.
      request.on('error', (error) => finish({ kind: error.code === 'ECONNREFUSED' ? 'notSent' : 'noAnswer' }));
      request.end(body);
    });
  }

  close() {
    this.#agent.destroy();
  }
}
