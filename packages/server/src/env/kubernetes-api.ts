/** Requests to the API server of the Kubernetes cluster that runs this process, using the pod's service account. */
import { readFile } from 'node:fs/promises';
import { request } from 'node:https';
import { join } from 'node:path';

/** The API server's address, and the folder with the service account's `token`, `ca.crt` and `namespace`. */
export interface KubernetesPlace {
  readonly host: string;
  readonly port: number;
  readonly account: string;
  readonly timeoutMs: number;
}

/** The API server of this pod. Its certificate need not be valid for any other host than that in the variable. */
export function ownKubernetes(variables: Readonly<Record<string, string | undefined>> = process.env): KubernetesPlace {
  return {
    host: variables['KUBERNETES_SERVICE_HOST'] || 'kubernetes.default.svc',
    port: Number(variables['KUBERNETES_SERVICE_PORT_HTTPS'] || variables['KUBERNETES_SERVICE_PORT'] || 443),
    account: '/var/run/secrets/kubernetes.io/serviceaccount',
    timeoutMs: 10_000,
  };
}

/** The credentials and namespace of this pod's service account. */
export interface KubernetesAccount {
  readonly token: string;
  readonly ca: string;
  readonly namespace: string;
}

export interface KubernetesRequest {
  readonly method: 'GET' | 'PATCH' | 'DELETE';
  /** `{namespace}` is replaced by the pod's namespace, as in `/api/v1/namespaces/{namespace}/pods/a`. */
  readonly path: string;
  readonly body?: unknown;
}

export interface KubernetesAnswer {
  readonly status: number;
  /** The parsed JSON. A body that is not JSON, for example from a proxy, becomes `{ message }`. */
  readonly body: unknown;
  /** From the header `Retry-After`, which Kubernetes gives in seconds. */
  readonly retryAfterMs: number | undefined;
}

/** Call it for each request, because Kubernetes rotates the token every hour. */
export async function readAccount({ account }: KubernetesPlace): Promise<KubernetesAccount> {
  const read = async (name: string): Promise<string> => (await readFile(join(account, name), 'utf8')).trim();
  const [token, ca, namespace] = await Promise.all([read('token'), read('ca.crt'), read('namespace')]);
  return { token, ca, namespace };
}

/** Rejects if no complete response arrives: with a `TimeoutError` after `timeoutMs`. */
export function askKubernetes(
  { host, port, timeoutMs }: KubernetesPlace,
  { token, ca, namespace }: KubernetesAccount,
  { method, path, body }: KubernetesRequest,
): Promise<KubernetesAnswer> {
  const text = body === undefined ? '' : JSON.stringify(body);
  const headers = {
    Accept: 'application/json',
    Authorization: `Bearer ${token}`,
    'Content-Type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
    // Kubernetes records this as the author of a change, shown for example when Helm finds a different replica count.
    'User-Agent': 'kvorum',
    // Node does not add this header to a DELETE by itself.
    'Content-Length': Buffer.byteLength(text),
  };
  const signal = AbortSignal.timeout(timeoutMs);
  return new Promise((resolve, reject) => {
    const options = {
      ...{ host, port, method, ca, signal, agent: false },
      path: path.replace('{namespace}', encodeURIComponent(namespace)),
      headers,
    };
    // On a timeout, Node's error only says that the request was aborted, so the signal's reason is used.
    const fail = (error: Error): void => reject(signal.reason instanceof Error ? signal.reason : error);
    const sent = request(options, (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('error', fail);
      response.on('end', () => {
        const seconds = response.headers['retry-after'] ?? '';
        resolve({
          status: response.statusCode ?? 0,
          body: parse(Buffer.concat(chunks).toString('utf8')),
          retryAfterMs: /^\d+$/.test(seconds) ? Number(seconds) * 1_000 : undefined,
        });
      });
    });
    sent.on('error', fail);
    sent.end(text);
  });
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return { message: text };
  }
}
